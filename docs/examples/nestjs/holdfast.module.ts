import {
  Catch,
  Global,
  Inject,
  Module,
  ServiceUnavailableException,
  type ArgumentsHost,
  type OnApplicationShutdown,
} from '@nestjs/common';
import {APP_FILTER, BaseExceptionFilter} from '@nestjs/core';
import {HoldfastError, Locker} from 'holdfast';
import {Redis} from 'ioredis';

@Catch()
class LockErrors extends BaseExceptionFilter {
  override catch(error: unknown, host: ArgumentsHost): void {
    // A lost lock can be hidden inside an AbortError.
    const lockError = HoldfastError.find(error);
    if (lockError === undefined) return super.catch(error, host);
    console.error(lockError.message);
    super.catch(new ServiceUnavailableException(), host);
  }
}

function connect(): Redis {
  const redis = new Redis(process.env.REDIS_URL ?? 'redis://localhost:6379');
  return redis.on('error', (error) => console.error(`Redis: ${error.message || 'no connection'}`));
}

function createLocker(redis: Redis): Locker {
  const locker = new Locker(redis);
  // This logs a lost lock at once, even if its work hangs and so throws nothing.
  locker.on('lost', ({error}) => console.error(error.message));
  return locker;
}

@Global()
@Module({
  providers: [
    {provide: Redis, useFactory: connect},
    {provide: Locker, useFactory: createLocker, inject: [Redis]},
    {provide: APP_FILTER, useClass: LockErrors},
  ],
  exports: [Locker],
})
export class HoldfastModule implements OnApplicationShutdown {
  constructor(
    @Inject(Locker) private readonly locker: Locker,
    @Inject(Redis) private readonly redis: Redis,
  ) {}

  /** On SIGTERM, main.ts has closed the locker already. A test may call only `app.close()`. */
  async onApplicationShutdown(): Promise<void> {
    await this.locker.close({waitMs: 20_000});
    this.redis.disconnect();
  }
}
