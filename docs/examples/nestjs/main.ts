import {Module} from '@nestjs/common';
import {NestFactory} from '@nestjs/core';
import {ScheduleModule, SchedulerRegistry} from '@nestjs/schedule';
import {Locker} from 'holdfast';

import {Database} from './database.js';
import {HoldfastModule} from './holdfast.module.js';
import {InvoicesController} from './invoices.controller.js';
import {ReceiptsLeader} from './receipts.leader.js';
import {RemindersController} from './reminders.controller.js';
import {ReportJob} from './report.job.js';
import {prepareStop} from './stop-server.js';

@Module({
  // Import your database's module before HoldfastModule, or after HoldfastModule in NestJS 10.
  // Otherwise a plain `app.close()`, as in a test, can close the database before the locker.
  imports: [HoldfastModule, ScheduleModule.forRoot()],
  controllers: [InvoicesController, RemindersController],
  providers: [Database, ReportJob, ReceiptsLeader],
})
class AppModule {}

const app = await NestFactory.create(AppModule);
const stopServer = prepareStop(app.getHttpServer());
// This replaces `app.enableShutdownHooks()`. It comes before `listen`, which starts the election.
const stopping = new Promise((resolve) => {
  // nodemon sends SIGUSR2.
  for (const name of ['SIGTERM', 'SIGINT', 'SIGUSR2']) process.on(name, resolve);
});

const port = Number(process.env.PORT ?? 3000);
await app.listen(port);
console.log(`listening on port ${port}`);

await stopping;
// 1. Take no new work, and let running requests finish, because they may still need the locker.
// The leader stops first, so that its lock is free even if this process is killed meanwhile.
app.get(ReceiptsLeader).stop();
const scheduler = app.get(SchedulerRegistry);
for (const name of scheduler.getCronJobs().keys()) scheduler.deleteCronJob(name);
await stopServer(30_000);
// 2. Wait for the leader's work, for a cron job, or for a payment whose client has left.
await app.get(Locker).close({waitMs: 20_000});
// 3. Run the shutdown hooks of all modules, which close Redis and your database.
await app.close();
// This also ends work that has outlasted `waitMs`, before its lock expires.
process.exit();
