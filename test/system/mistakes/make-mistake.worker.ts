// For `node --import`: makes the mistake that the environment variable `MISTAKE` names.
import {changeLibrary} from '../../support/change-library.js';
import {MISTAKES} from './mistakes.js';

changeLibrary(MISTAKES[process.env['MISTAKE'] ?? '']?.changes ?? []);
