// These URLs are only parsed, because a mistyped URL could name the server of a stranger.

import {expect} from 'chai';
import * as fc from 'fast-check';

import {nodesOf} from '#internal/cli/redis/nodes.js';

import {sweepOfRuns} from '../support/sweeps.js';
import {MARK, passwordsWith, SEED} from './support/passwords.js';

/** Each "*" stands for the password. */
const URLS = [
  'redis://:*@host:6379/1',
  'rediss://me:*@host',
  'me:*@host:6379',
  '//:*@host:6379',
  'redis://host:6379?password=*',
  'redis://host/1?family=4&password=*&timeout=5',
  'unix://me:*@/run/redis.sock',
  'unix:///run/redis.sock?password=*',
  '/run/redis.sock&password=*',
  'redis+sentinel://me:*@one:26379,two/main',
  'redis+sentinel://one/main?password=*',
  'redis://:*@one:6379,redis://:*@two:6379',
];

/** Generates a URL in which one character is missing, added or wrong, or the beginning is lost. */
const mistypedUrls = fc
  .constantFrom(...URLS)
  .chain((url) =>
    fc
      .tuple(fc.nat(url.length), fc.nat(1), fc.constantFrom('', ...':/@?&=#,; "x'.split('')))
      .chain(([index, removed, added]) =>
        fc.constantFrom(url.slice(0, index) + added + url.slice(index + removed), url.slice(index)),
      ),
  );

/** Returns all that holdfast or the error of a client may say about the URLs of a variable. */
function printedOf(REDIS_URL: string): string {
  try {
    return nodesOf({}, {REDIS_URL})
      .flatMap(({address, warnings, path, master}) => [address, path, master].concat(warnings))
      .join();
  } catch (error) {
    return String(error);
  }
}

describe('the password of a mistyped URL', () => {
  it('is in no error, warning or address', () => {
    fc.assert(
      fc.property(mistypedUrls, passwordsWith('a1-_.!@/ '), (url, password) => {
        expect(printedOf(url.replaceAll('*', encodeURIComponent(password)))).to.not.contain(MARK);
      }),
      {seed: SEED, numRuns: sweepOfRuns(10_000)},
    );
  });

  it('is not suspected in an unusual path or name', () => {
    for (const path of ['/run/redis@a.sock', '//run/r.sock', '/env=a b/r&d', '/password/r.sock']) {
      expect(nodesOf({redis: [path]}, {})[0]).to.include({path});
    }
    const redis = ['redis+sentinel://password-store:26379/password-store'];
    expect(nodesOf({redis}, {})[0]).to.include({master: 'password-store'});
  });
});
