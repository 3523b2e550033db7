import {describeRealHistory} from './real-history.js';

// This is just long enough for a server to restart and be used again.
describeRealHistory(600);
