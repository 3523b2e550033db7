import {expect} from 'chai';
import {Locker} from '../../src/index.ts';

import {newName} from '../support/names.ts';
import {at} from '../support/nodes.ts';
import {oneNode} from '../support/topologies.ts';

/** Makes `%d` overflow for the rest of a script, as it does where a `long` of C has 32 bits. */
const NARROW_FORMAT = `
local string = setmetatable({format = function(format, ...)
  local values, at = {...}, 0
  for kind in string.gmatch(format, '%%[%d.]*(%a)') do
    at = at + 1
    if kind == 'd' and math.abs(values[at]) >= 2 ^ 31 then values[at] = -2 ^ 31 end
  end
  return string.format(format, unpack(values))
end}, {__index = string})
`;

async function newLocker(): Promise<Locker> {
  const redis = at((await oneNode.get()).direct, 0);
  return new Locker({
    async send(command, [script = '', ...args]) {
      if (command === 'EVALSHA') throw new Error('NOSCRIPT No matching script');
      return redis.call(command, command === 'EVAL' ? NARROW_FORMAT + script : script, ...args);
    },
  });
}

describe('a 32-bit server', () => {
  it('gives each holder a larger fencing token', async () => {
    await using locker = await newLocker();
    const name = newName();

    const first = await locker.using(name, ({fence}) => fence);

    expect(await locker.using(name, ({fence}) => fence)).to.be.above(first);
  });

  it('gives no more permits than a semaphore has', async () => {
    await using one = await newLocker();
    await using other = await newLocker();
    const name = newName();

    await using permit = await one.semaphore(name, {permits: 1}).acquire();

    expect(await other.semaphore(name, {permits: 1}).tryAcquire()).to.equal(undefined);
    expect(permit.isHeld).to.equal(true);
  });
});
