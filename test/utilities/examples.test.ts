import {onServer} from './support/servers.js';
import {testExamples} from './support/test-examples.js';

describe('the examples of the utilities', () => onServer(testExamples));
