import {expect} from 'chai';
import {Locker} from 'holdfast';
import {Redis} from 'ioredis';

describe('an object with the methods of an ioredis client', () => {
  for (const missing of ['options', 'sendCommand']) {
    it(`is refused with advice if it does not forward \`${missing}\``, () => {
      const inner = new Redis({lazyConnect: true});
      const wrapper = {
        call: inner.call.bind(inner),
        createBuiltinCommand: inner.createBuiltinCommand.bind(inner),
        sendCommand: inner.sendCommand.bind(inner),
        options: inner.options,
      };
      Reflect.deleteProperty(wrapper, missing);

      expect(() => new Locker(wrapper as never)).to.throw(TypeError, 'ioConnection');
    });
  }

  it('is accepted if it is a mock, which a test may never use', () => {
    const mock = {call() {}, createBuiltinCommand() {}};

    expect(() => new Locker(mock as never)).to.not.throw();
  });
});
