import * as role from '#internal/redis/clients/shared/role.js';
import type {Redis} from 'ioredis';

export const runIdOf = async (redis: Redis): Promise<string> =>
  (await role.runIdOf({send: (command, args) => redis.call(command, ...args)})) ?? '';
