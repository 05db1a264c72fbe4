import { expect, test } from 'vitest';
import {
  connectableHost,
  hostIn,
  isLoopback,
  isLoopbackOrUnspecified,
  isUnspecified,
  portIn,
} from '../../../src/base/addresses/index.ts';

const HOSTS = {
  loopback: `localhost LocalHost 127.0.0.1 127.255.0.9 127.1 127.0.1 0x7f.1 0177.0.0.1 2130706433
    ::1 ::0001 0::1 0:0:0:0:0:0:0:1 ::ffff:127.0.0.1 ::FFFF:7f00:1 0:0:0:0:0:ffff:7f00:1`,
  unspecified: '0.0.0.0 0 0.0 0x0 000.0.0.0 :: ::0 0::0 0:0:0:0:0:0:0:0 ::ffff:0.0.0.0',
  other: `10.0.0.1 128.0.0.1 0.0.0.1 127 0127.0.0.1 127.0.0.256 127.0.0.1.5 127.0.0.1.example.com 127.0.0.
    localhost.example.com a.localhost n1 ::2 ::10 1:: fe80::1 ::ffff:10.0.0.1 ::ffff:a00:1 1::ffff:7f00:1`,
};

test.each(Object.entries(HOSTS))('%s addresses are recognized in every spelling', (kind, hosts) => {
  const expected = [kind === 'loopback', kind === 'unspecified', kind !== 'other'];
  for (const host of hosts.split(/\s+/)) {
    const inUrl = host.includes(':') ? `[${host}]` : host;
    for (const address of [host, inUrl, `${inUrl}:8000`, `${host}:8000`]) {
      const found = [isLoopback, isUnspecified, isLoopbackOrUnspecified].map((is) => is(address));
      expect(found, address).toEqual(expected);
    }
  }
});

test('a missing address is of no machine', () => {
  expect(['', ':8000', '[]'].filter(isLoopbackOrUnspecified)).toEqual([]);
});

test('a listener on all interfaces is reached at the loopback address of its family', () => {
  expect(['0', '[::0]', 'n1'].map(connectableHost)).toEqual(['127.0.0.1', '[::1]', 'n1']);
});

test('an address is taken apart at its port', () => {
  expect(['a:80', 'a', '[::1]:80', '[::1]'].map(hostIn)).toEqual(['a', 'a', '[::1]', '[::1]']);
  expect(['a:80', '[::1]:81'].map(portIn)).toEqual(['80', '81']);
});
