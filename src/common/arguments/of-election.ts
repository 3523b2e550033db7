/**
 * The key with which a candidate marks the options of the lock that makes it the leader. A bundler
 * can give the election and the locker different copies of holdfast, so it is a global symbol.
 */
export const OF_ELECTION: unique symbol = Symbol.for('holdfast.ofElection');
