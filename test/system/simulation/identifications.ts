import {identifyMaster} from '../../../src/redis/scripts.generated.ts';
import type {RedisClient} from '../../../src/index.ts';

import type {Identification} from './incidents.ts';

export type IdentificationTimes = Pick<Identification, 'sentAt' | 'repliedAt'>;

/** Returns a client that reports each time when its node has said which master it is. */
export function watchIdentifications(
  client: RedisClient,
  now: () => number,
  onIdentified: (times: IdentificationTimes) => void,
): RedisClient {
  return {
    ...client,
    send(command, args) {
      const replying = client.send(command, args);
      if (args[0] !== identifyMaster.text && args[0] !== identifyMaster.sha1) return replying;
      const sentAt = now();
      replying.then(
        () => onIdentified({sentAt, repliedAt: now()}),
        () => {},
      );
      return replying;
    },
  };
}
