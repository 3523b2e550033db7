import {
  Controller,
  Inject,
  Injectable,
  Param,
  Post,
  UseInterceptors,
  type CallHandler,
  type ExecutionContext,
  type NestInterceptor,
} from '@nestjs/common';
import {Locker} from 'holdfast';
import {from, lastValueFrom, type Observable} from 'rxjs';

import {Database} from './database.js';
import {invoiceId, LOCK_OPTIONS} from './invoices.controller.js';

/** Runs a route under the lock of its invoice. The route must have one result, not a stream. */
@Injectable()
export class LockInvoice implements NestInterceptor {
  constructor(@Inject(Locker) private readonly locker: Locker) {}

  intercept(context: ExecutionContext, next: CallHandler): Observable<unknown> {
    const {params} = context.switchToHttp().getRequest<{params: {id: string}}>();
    // An interceptor runs before the pipes of its route, so the id is not checked yet.
    const id = invoiceId.transform(params.id, {type: 'param'});
    // `next.handle()` returns before the route begins. `lastValueFrom` waits for the route's end.
    const route = () => lastValueFrom(next.handle());
    return from(this.locker.using(`invoice:${id}`, LOCK_OPTIONS, route));
  }
}

@Controller('invoices')
export class RemindersController {
  constructor(@Inject(Database) private readonly database: Database) {}

  @Post(':id/remind')
  @UseInterceptors(LockInvoice)
  async remind(@Param('id') id: string): Promise<{reminded: string}> {
    await this.database.work(`reminder ${id}`, 50);
    return {reminded: id};
  }
}
