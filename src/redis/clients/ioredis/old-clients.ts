// Refuses old versions of ioredis. A client does not tell its version, so the check looks at private
// members of a command, which are the same for a client of one server and a client of a Cluster.
// The check refuses only what is known to be old, so mocks, future versions and iovalkey pass.
import type {Ioredis} from './client.ts';

/** The first version of ioredis that passes the check. */
export const MIN_VERSION = '5.3';

/** The private members of a command by which old versions differ. */
interface Command {
  /** Only version 4 has this member. */
  readonly isCustomCommand?: boolean;
  readonly constructor: {
    readonly FLAGS?: {
      /** The list has `ssubscribe` from version 5.3 on, and in the last releases of version 4. */
      readonly ENTER_SUBSCRIBER_MODE?: readonly string[];
    };
  };
}

/** @throws {TypeError} if the client comes from a version of ioredis that is too old. */
export function refuseOldClient(client: Ioredis): void {
  // A command method passes its command to `this.sendCommand`, so nothing is sent here.
  const receiver = {options: {}, sendCommand: (command: object): object => command};
  refuseOldCommand(client.createBuiltinCommand?.('ping')?.string.call(receiver, []));
}

/** @throws {TypeError} if the command comes from a version of ioredis that is too old. */
export function refuseOldCommand(command: unknown): void {
  const {isCustomCommand, constructor}: Command = Object(command);
  const isVersion4 = isCustomCommand !== undefined;
  const lacksSsubscribe =
    constructor.FLAGS?.ENTER_SUBSCRIBER_MODE?.includes('ssubscribe') === false;
  if (isVersion4 || lacksSsubscribe) {
    throw new TypeError(
      `Expected the package ioredis in version ${MIN_VERSION} or later, got an earlier version. Run \`npm install ioredis@latest\``,
    );
  }
}
