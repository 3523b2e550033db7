// The Redis client, which the locker and the database share.
import {Redis} from 'ioredis';

export function connectToRedis(): Redis {
  const redis = new Redis(process.env['REDIS_URL'] ?? 'redis://localhost:6379', {
    // Otherwise work can hang on a dead connection, and keep its lock meanwhile. The timeout also
    // cuts off blocking commands such as BLPOP, so send those with another client.
    socketTimeout: 5000,
    // With these two options, your own commands fail while there is no connection. Otherwise they
    // would wait through an outage, and run after their lock has expired.
    enableOfflineQueue: false,
    maxRetriesPerRequest: 0,
    // Locks work again as soon as Redis is back, so the client must not pause for seconds.
    retryStrategy: () => 200,
  });

  // ioredis reports each failed attempt to reconnect. One line for each outage is enough.
  let isDown = false;
  redis.on('error', (error: NodeJS.ErrnoException) => {
    if (!isDown) console.error(`No connection to Redis: ${error.message || error.code}`);
    isDown = true;
  });
  redis.on('ready', () => {
    if (isDown) console.log('Redis is back');
    isDown = false;
  });

  return redis;
}
