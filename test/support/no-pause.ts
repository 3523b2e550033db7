/**
 * The options of a locker in a test of a restart or a failover whose subject is not the pause. The
 * pause would cost ten seconds, and would hide a second holder that the subject has to prevent.
 */
export const NO_PAUSE = {recoveryPauseMs: 0} as const;
