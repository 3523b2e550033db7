import {testEdgeCases} from './support/edges.js';
import {onServer} from './support/servers.js';

describe('edge cases of the utilities', () => onServer(testEdgeCases));
