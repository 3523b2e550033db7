import {Injectable, type OnModuleDestroy} from '@nestjs/common';
import {setTimeout as sleep} from 'node:timers/promises';

/** Stands in for a provider that does your work in a database. */
@Injectable()
export class Database implements OnModuleDestroy {
  private isOpen = true;

  async work(name: string, ms: number, signal?: AbortSignal): Promise<void> {
    console.log(`${name} begins at ${new Date().toISOString()}`);
    await sleep(ms, undefined, {signal});
    if (!this.isOpen) throw new Error(`The database has closed during ${name}`);
    console.log(`${name} ends at ${new Date().toISOString()}`);
  }

  onModuleDestroy(): void {
    this.isOpen = false;
  }
}
