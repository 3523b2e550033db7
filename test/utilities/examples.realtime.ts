import {onServer} from './support/servers.js';
import {testExamples} from './support/example-tests.js';

describe('the examples of the utilities', () => onServer(testExamples));
