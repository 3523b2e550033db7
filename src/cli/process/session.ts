// A session is a set of process groups. The command begins a session, which no other process can
// join. Unix can signal a group but not a session, so the groups are looked up in /proc. The
// guardian does the same in its script.

import {existsSync, readdirSync, readFileSync} from 'node:fs';

/** Sends a signal and returns whether the group exists. Signal 0 only checks that. */
export function sendToGroup(group: number, signal: NodeJS.Signals | 0): boolean {
  try {
    return process.kill(-group, signal);
  } catch (error) {
    // EPERM means that the group exists but belongs to another user.
    return error instanceof Error && 'code' in error && error.code === 'EPERM';
  }
}

/**
 * Returns the groups of a session that have a running process. Zombies do not count, because they
 * stay for ever in a container whose first process does not collect the exit codes of orphans.
 * Without /proc, as on macOS, only the group that has begun the session can be found.
 */
export function groupsOf(session: number): readonly number[] {
  if (!existsSync('/proc/self/stat')) return sendToGroup(session, 0) ? [session] : [];
  const seen = new Set<string>();
  for (;;) {
    const pids = readdirSync('/proc').filter((name) => /^\d+$/.test(name) && !seen.has(name));
    const states = pids.map((pid) => stateOf(pid, session));
    const groups = states.filter((state) => typeof state === 'number');
    // A process that has ended since the folder was read may have left a child that is not listed.
    if (groups.length > 0 || !states.includes('ended')) return [...new Set(groups)];
    for (const pid of pids) seen.add(pid);
  }
}

/** Returns the group of a process if that process is running in the session. */
function stateOf(pid: string, session: number): number | 'ended' | 'elsewhere' {
  try {
    // The file is "<pid> (<name>) <state> <parent> <group> <session> …", with any text as name.
    const stat = readFileSync(`/proc/${pid}/stat`, 'utf8');
    const [state, , group, itsSession] = stat.slice(stat.lastIndexOf(')') + 2).split(' ');
    if (Number(itsSession) !== session) return 'elsewhere';
    return state === 'Z' ? 'ended' : Number(group);
  } catch {
    return 'ended';
  }
}
