// The words with which a cure changes a server. Each change is made on the running server, and also
// in the file from which the server starts, because a restart would undo it. `CONFIG REWRITE` would
// be shorter, but it writes the default user into the file, which then overrides a new `requirepass`.
//
// Each text in this file begins in lower case, so that a cure can put its condition first.

/** @param setting is a name and a value, as in the config file. */
export const changeSetting = (setting: string): string =>
  `send \`CONFIG SET ${setting}\` to each server, and put \`${setting}\` into the config file or the start command, because a restart undoes CONFIG SET`;

/**
 * A shell would take the `&` of a channel for its own, so the commands are typed into redis-cli.
 * Channels get a command of their own, because Redis refuses them for a user who has all channels.
 * With a refused rule in its file, Redis would not start.
 */
export function grant(rules: string): string {
  const words = rules.split(' ');
  const commands = [words.filter((word) => !isChannel(word)), words.filter(isChannel)]
    .filter(({length}) => length > 0)
    .map((part) => `\`ACL SETUSER <user> ${part.join(' ')}\``);
  return `type ${commands.join(' and ')} inside redis-cli. Add only the rules that Redis has accepted to the user's line in the config file or the aclfile, because a restart undoes ACL SETUSER`;
}

const isChannel = (rule: string): boolean => rule.startsWith('&');
