/** Why a server refuses commands, and which commands. The messages are those of real servers. */
export interface Refusal {
  readonly message: string;
  /**
   * `growth` refuses a command that can need memory, but not in a script that has written already.
   * So a full Redis still says that a lock is held, and still renews and releases the lock.
   */
  readonly of: 'growth' | 'writes' | 'scripts' | 'everything';
}

export const FULL: Refusal = {
  message: "OOM command not allowed when used memory > 'maxmemory'.",
  of: 'growth',
};

export const OUT_OF_DISK: Refusal = {
  message:
    "MISCONF Redis is configured to save RDB snapshots, but it's currently unable to persist to disk.",
  of: 'writes',
};

export const REPLICA: Refusal = {
  message: "READONLY You can't write against a read only replica.",
  of: 'writes',
};

/** The error of Upstash. */
export const OVER_QUOTA: Refusal = {
  message: 'ERR max requests limit exceeded. Limit: 500000, Usage: 500000',
  of: 'everything',
};

export const LOADING: Refusal = {
  message: 'LOADING Redis is loading the dataset in memory',
  of: 'everything',
};

export const NO_PERMISSION: Refusal = {
  message: 'NOPERM No permissions to access a key',
  of: 'scripts',
};

const GROWING = ['SET', 'INCR', 'INCRBY', 'HSET', 'HSETNX', 'HINCRBY', 'RPUSH', 'SADD', 'ZADD'];
const WRITING = [
  ...GROWING,
  ...'DEL HDEL LPOP LTRIM PEXPIRE PEXPIREAT SREM ZREM ZREMRANGEBYSCORE'.split(' '),
];

/** Whether a command may write, as far as a server can tell before it executes that command. */
export const isWrite = (command: string): boolean =>
  command.startsWith('EVAL') || command === 'PUBLISH' || WRITING.includes(command);

const refusedBy = ({of}: Refusal): readonly string[] => (of === 'growth' ? GROWING : WRITING);

/** Whether a server refuses a command before it begins to execute that command. */
export function isRefused(command: string, refusal: Refusal): boolean {
  if (refusal.of === 'everything') return true;
  if (refusal.of === 'scripts') return command.startsWith('EVAL');
  return refusedBy(refusal).includes(command);
}

const luaSetOf = (names: readonly string[]): string =>
  `{${names.map((name) => `${name} = true`).join(', ')}}`;

/**
 * Returns a script that does the same as `script`, except that its writes are refused, and that a
 * replica says what it is. The addition has no line break, so that errors name the right line.
 */
export function withRefusedWrites(script: string, refusal: Refusal): string {
  const addition = `
    local redis = (function(real)
      local refused, writing = ${luaSetOf(refusedBy(refusal))}, ${luaSetOf(WRITING)}
      local hasWritten = false
      local function refusalOf(command)
        command = string.upper(command)
        if refused[command] and not hasWritten then return {err = [[${refusal.message}]]} end
        hasWritten = hasWritten or writing[command]
      end
      return setmetatable({
        call = function(command, ...)
          local refusal = refusalOf(command)
          if refusal then error(refusal) end
          return real.call(command, ...)
        end,
        pcall = function(command, ...)
          if ${refusal === REPLICA} and command == 'INFO' then
            return (real.pcall(command, ...):gsub('role:master', 'role:slave'))
          end
          return refusalOf(command) or real.pcall(command, ...)
        end,
      }, {__index = real, __tostring = function() return tostring(real) end})
    end)(redis);`;
  return addition.replaceAll(/\s+/g, ' ') + script;
}
