// A transaction that refuses the late writes of an earlier holder, for MySQL and MariaDB. It needs
// this table:
//
//   create table fences (resource varbinary(255) primary key, largest bigint not null);
//
// The column is binary because a text column ignores case by default, and would treat `code:aBc`
// and `code:AbC` as the same name. If a lock name can be longer than 255 bytes, store its hash.
import {LockLostError, type Lock} from 'holdfast';
import type {Pool, PoolConnection, RowDataPacket} from 'mysql2/promise';

const CLAIM = `
  insert into fences (resource, largest) values (?, ?)
  on duplicate key update largest = greatest(largest, values(largest))`;
const READ = 'select largest from fences where resource = ? for update';

/** A lock, or for a leader `{resources: [election.name], fence: term.fence}`. */
export type Holder = Pick<Lock, 'resources' | 'fence'>;

/** Runs `work` in a transaction, unless a later holder has begun one. */
export async function fenced<T>(
  pool: Pool,
  {resources, fence}: Holder,
  work: (db: PoolConnection) => Promise<T>,
): Promise<T> {
  const db = await pool.getConnection();
  try {
    await db.beginTransaction();
    // In different orders, two transactions could wait for each other.
    for (const name of [...resources].sort()) {
      await db.execute(CLAIM, [name, fence]);
      const [[row]] = await db.execute<RowDataPacket[]>(READ, [name]);
      if (Number(row?.largest) > fence) {
        throw new LockLostError(resources, 'a later holder has already written');
      }
    }
    const result = await work(db);
    await db.commit();
    return result;
  } catch (error) {
    // The next user of the connection would commit a transaction that is still open.
    await db.rollback().catch(() => db.destroy());
    throw error;
  } finally {
    db.release();
  }
}
