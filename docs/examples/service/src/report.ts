// A cron job. Every process has the same schedule, and only one of them runs the job each time.
import type {Locker} from 'holdfast';
import {schedule, type ScheduledTask} from 'node-cron';

import type {Database} from './database.ts';
import {logError} from './log.ts';

const SCHEDULE = process.env['REPORT_SCHEDULE'] ?? '* * * * *'; // every minute

export function scheduleReport(locker: Locker, database: Database): ScheduledTask {
  async function writeReport(time: string): Promise<void> {
    console.log(`Report of ${time}: ${await database.countPaid()} paid`);
  }

  return schedule(SCHEDULE, async ({date}) => {
    // `date` is the scheduled time, so all processes ask for the same lock.
    const time = date.toISOString();
    try {
      await locker.using(
        `report:${time}`,
        // The lock stays for a minute, so that a process whose clock is late skips the job too.
        {ifBusy: 'skip', holdAtLeastMs: 60_000},
        // A second lock skips this run while an earlier run goes on in any process.
        () => locker.using('report', {ifBusy: 'skip'}, () => writeReport(time)),
      );
    } catch (error) {
      logError(`The report of ${time}`, error);
    }
  });
}
