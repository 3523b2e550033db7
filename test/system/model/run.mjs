// Checks the models in this folder with Spin. Every rule that is broken on purpose must lead to a counter-example.
// usage: node test/system/model/run.mjs [--all | --trace <number of a check>]
import {execFileSync, spawnSync} from 'node:child_process';
import {copyFileSync, mkdtempSync, rmSync} from 'node:fs';
import {constants, setPriority, tmpdir} from 'node:os';
import {join} from 'node:path';

const holds = (model, title, options = '') => ({model, title, options, expected: 'holds'});
const fails = (model, title, options) => ({model, title, options, expected: 'fails'});
const slow = (check) => ({...check, isSlow: true});

const CHECKS = [
  holds('wait-queue', 'at most one client relies on the lock'),
  holds('wait-queue', 'the same with a clock that drifts', 'DRIFT'),
  fails('wait-queue', 'validity without a margin for drift', 'NO_MARGIN'),
  fails('wait-queue', 'validity counted from the reply, not the request', 'COUNT_FROM_REPLY'),
  fails('wait-queue', 'a waiter does not confirm a short grant', 'HOLD_UNCONFIRMED GRANT_TTL=1'),
  fails('wait-queue', 'validity counted from the notification', 'COUNT_FROM_NOTIFICATION'),
  fails('wait-queue', 'validity counted from a later request', 'COUNT_FROM_LAST_REQUEST'),
  fails('wait-queue', 'a grant is accepted for the next token', 'ACCEPT_OTHER_TOKEN'),
  fails('wait-queue', 'a token is used again after its release', 'REUSE_TOKEN'),
  fails('wait-queue', 'a waiter is granted a lock that is held', 'GRANT_WHILE_HELD'),
  fails('wait-queue', '`granted` is published for a lock that is not set', 'GRANTED_BEFORE_COUNT'),
  fails('wait-queue', 'an extension shortens the life of a lock', 'SHORTEN'),
  slow(
    holds('wait-queue', 'a thief forces out only the holder that has had its time', 'THIEF TTL=2'),
  ),
  fails('wait-queue', 'the next holder gets no grace period of its own', 'THIEF ONE_GRACE_FOR_ALL'),
  fails('wait-queue', 'a thief that has left still forces', 'THIEF FORCE_WITHOUT_PLACE'),
  holds('wait-queue', 'a waiter gets the lock when all others crash', 'CRASH'),
  fails('wait-queue', 'a waiter does not pass a free lock on', 'CRASH KEEP_FREE LIMIT=30'),
  fails('wait-queue', 'a silent waiter is granted the full TTL', 'CRASH GRANT_TO_SILENT'),
  holds(
    'fencing',
    'tokens are unique and in order, 1 node',
    'NODES=1 LEASES=3 RESENDS=1 RESTARTS=1',
  ),
  holds('fencing', 'the same, 3 nodes'),
  holds('fencing', 'the same with a repaired node', 'REPAIRS=1'),
  holds('fencing', 'the same with a request that is sent again', 'RESENDS=1'),
  holds('fencing', 'the same with a node that restarts empty', 'RESTARTS=1'),
  holds('fencing', 'the same with a release by force and a reclaim', 'FORCES=1 REPAIRS=1'),
  fails('fencing', 'a lease has more tokens than it has requested', 'ISSUE_ONE'),
  fails('fencing', 'lower counters are not raised', 'NO_RAISE'),
  fails('fencing', 'a counter is raised without owning the lock', 'RAISE_FOR_ANYBODY'),
  fails('fencing', 'a counter that has moved is set back', 'RAISE_ANY_COUNTER RESENDS=1'),
  fails('fencing', 'a lost counter restarts from 0', 'NO_CLOCK NODES=1 RESTARTS=1'),
  holds('identification', 'a takeover is noticed before, during and after a resharding'),
  fails('identification', 'only the slot of a marker shows a predecessor', 'ONLY_BY_ROUTE'),
  fails('identification', 'a master that has just started is no sign', 'ONLY_PROMOTED'),
  fails('identification', 'a promoted master is no sign', 'ONLY_RESTARTED'),
  fails(
    'identification',
    'a moving key leads to an identification without a marker',
    'GUEST_WITHOUT_MARKER',
  ),
  fails('identification', 'a new marker forgets the takeover', 'COPY_WITHOUT_SINCE'),
  holds('recovery', 'writers keep their locks through two takeovers', 'LEASES=3 TAKEOVERS=2'),
  holds('recovery', 'a release by force, and a copy of a request', 'FORCES=1 RESENDS=1'),
  holds('recovery', 'readers and writers, two takeovers', 'READERS TAKEOVERS=2'),
  holds('recovery', 'the same with one takeover and a release by force', 'READERS FORCES=1'),
  holds('recovery', 'three holders for two permits', 'PERMITS=2 LEASES=3'),
  fails('recovery', 'a new master grants without a pause', 'NO_PAUSE'),
  fails('recovery', 'a new master executes an old acquisition', 'UNCHECKED_COPY RESENDS=1'),
  fails('recovery', 'a new master passes the lock on outright', 'PASS_ON_OUTRIGHT'),
  fails('recovery', 'an extension does not name its master', 'UNCHECKED_EXTENSION'),
  fails(
    'recovery',
    'a denied release leads to no identification',
    'NO_IDENTIFICATION_AFTER_RELEASE',
  ),
  fails('recovery', 'no reclaim follows a granted extension', 'TRUST_OLD_KEY'),
  fails('recovery', 'an extension does not tell the count', 'NO_COUNT_IN_REPLY READERS'),
  fails('recovery', 'an expired lease is reclaimed', 'IGNORE_EXPIRY'),
  fails('recovery', 'a revoked lease is reclaimed', 'IGNORE_REVOCATION FORCES=1'),
  fails('recovery', 'a release by force leaves the counter', 'FORCE_KEEPS_COUNTER FORCES=1'),
  fails('recovery', 'a reclaim takes any free lock', 'ANY_FREE_LOCK'),
  fails('recovery', 'a reclaim fails at its own count', 'ONLY_LOWER_COUNTER'),
  fails('recovery', 'a reclaim displaces any holder', 'DISPLACE_ANYBODY'),
  fails('recovery', 'a reclaim displaces no holder', 'DISPLACE_NOBODY'),
  fails(
    'recovery',
    'a holder without a counter is displaced',
    'DISPLACE_WITHOUT_COUNTER READERS FORCES=1',
  ),
  fails('recovery', 'the reclaim of a writer leaves the counter', 'NO_RAISE FORCES=1'),
  fails('recovery', 'the reclaim of a reader raises the counter', 'READER_RAISES READERS'),
  fails('recovery', 'a new master counts on from old data', 'NO_CLOCK'),
  fails('recovery', 'a slow grant hides a takeover', 'DUE_FROM_GRANT'),
  fails('recovery', 'known gap: a reader leaves no counter', 'GAP_NO_COUNTER READERS TAKEOVERS=2'),
  fails(
    'recovery',
    'known gap: a reader leaves an old counter',
    'GAP_OLD_COUNTER READERS FORCES=1',
  ),
  fails('recovery', 'known gap: a reader passes the lock on', 'GAP_PASSED_ON READERS LEASES=3'),
  fails(
    'recovery',
    'a reclaim uses a count of the new master',
    'COUNT_BEFORE_RECLAIM PERMITS=2 LEASES=3',
  ),
  fails('recovery', 'known gap: a snapshot comes back', 'GAP_SECOND_SUCCESSOR READERS TAKEOVERS=2'),
  slow(holds('fencing', 'three leases', 'LEASES=3')),
  slow(
    holds(
      'fencing',
      'a repair, a repeated request and a restart together',
      'REPAIRS=1 RESENDS=1 RESTARTS=1',
    ),
  ),
  slow(
    holds(
      'recovery',
      'three writers, all faults together',
      'LEASES=3 TAKEOVERS=2 FORCES=1 RESENDS=1',
    ),
  ),
  slow(
    holds('recovery', 'two readers or writers, the same', 'READERS TAKEOVERS=2 FORCES=1 RESENDS=1'),
  ),
  slow(
    holds('recovery', 'three readers or writers, a release by force', 'READERS LEASES=3 FORCES=1'),
  ),
  slow(holds('recovery', 'permits, two takeovers', 'PERMITS=2 LEASES=3 TAKEOVERS=2')),
  slow(holds('recovery', 'permits, a release by force', 'PERMITS=2 LEASES=3 FORCES=1')),
  slow(holds('recovery', 'permits, a copy of a request', 'PERMITS=2 LEASES=3 RESENDS=1')),
];

const TIMEOUT_MS = 600_000;

const directory = mkdtempSync(join(tmpdir(), 'holdfast-model-'));

/** Compiles the model of a check. Returns its options for Spin. */
function compile({model, options}, flags) {
  const defines = options.split(' ').flatMap((option) => (option === '' ? [] : `-D${option}`));
  const file = `${model}.pml`;
  copyFileSync(join(import.meta.dirname, file), join(directory, file));
  execFileSync('spin', ['-a', ...defines, file], {cwd: directory});
  const args = ['-w', '-DSAFETY', '-DMEMLIM=3000', ...flags, '-o', 'pan', 'pan.c'];
  execFileSync('gcc', args, {cwd: directory});
  return [...defines, file];
}

function search() {
  const options = {cwd: directory, encoding: 'utf8', timeout: TIMEOUT_MS};
  const {stdout} = spawnSync(join(directory, 'pan'), ['-m1000000'], options);
  const states = /(\d+) states, stored/.exec(stdout)?.[1] ?? '?';
  const isComplete = /errors: 0/.test(stdout) && !/not completed|too small/.test(stdout);
  if (stdout.includes('assertion violated')) return {result: 'fails', states};
  return {result: isComplete ? 'holds' : 'unfinished', states};
}

function runAll(checks) {
  console.log(' #  model       result      states  seconds  check');
  for (const [index, check] of checks.entries()) {
    const startedAt = performance.now();
    // Compiling takes longer than a short search.
    compile(check, check.isSlow ? ['-O2', '-DCOLLAPSE'] : ['-O0']);
    const {result, states} = search();
    const seconds = ((performance.now() - startedAt) / 1000).toFixed(1);
    const row = [
      String(index + 1).padStart(2),
      check.model.padEnd(10),
      result.padEnd(10),
      states.padStart(7),
      seconds.padStart(7),
      check.title,
    ];
    if (result !== check.expected) {
      row.push(`UNEXPECTED: must be "${check.expected}"`);
      process.exitCode = 1;
    }
    console.log(row.join('  '));
  }
}

/** Prints a shortest counter-example. */
function trace(check) {
  // A breadth-first search does not know hidden variables.
  const options = `${check.options} hidden=`.trim();
  const args = compile({...check, options}, ['-O0', '-DBFS']);
  if (search().result !== 'fails') throw new Error('This check has no counter-example');
  const text = execFileSync('spin', ['-t', '-T', ...args], {cwd: directory, encoding: 'utf8'});
  console.log(text.slice(0, text.indexOf('spin: trail ends')));
}

const isInstalled = (command) => spawnSync(command, ['--version']).error === undefined;

try {
  setPriority(constants.priority.PRIORITY_LOW);
  const [option, number] = process.argv.slice(2);
  const missing = ['spin', 'gcc'].filter((command) => !isInstalled(command));
  if (missing.length > 0) {
    console.error(`No model was checked. Install ${missing.join(' and ')} first.`);
    process.exitCode = 1;
  } else if (option === '--trace') trace(CHECKS[Number(number) - 1]);
  else runAll(CHECKS.filter(({isSlow}) => option === '--all' || !isSlow));
} finally {
  rmSync(directory, {recursive: true});
}
