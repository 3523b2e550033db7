import {Module} from '@nestjs/common';
import {NestFactory} from '@nestjs/core';

import {HoldfastModule} from './holdfast.module.js';
import {prepareClosingIdle} from './idle-connections.js';
import {InvoicesController} from './invoices.controller.js';

@Module({imports: [HoldfastModule], controllers: [InvoicesController]})
class AppModule {}

const app = await NestFactory.create(AppModule);
// Without this call, SIGTERM ends the process at once, and skips `onApplicationShutdown`.
app.enableShutdownHooks();
const startClosingIdle = prepareClosingIdle(app.getHttpServer());
// NestJS ignores repeated signals, and at the end sends the signal again to end the process.
process.once('SIGTERM', startClosingIdle).once('SIGINT', startClosingIdle);

const port = Number(process.env.PORT ?? 3000);
await app.listen(port);
console.log(`listening on port ${port}`);
