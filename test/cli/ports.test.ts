import { expect, test } from 'vitest';
import { advertised } from '../../src/cli/options/arguments.ts';
import { advertisedForAll, portObstacle } from '../../src/cli/start/ports.ts';
import { checkClusterOptions } from '../../src/server/startup/index.ts';

const HOST = { http: '[::]:8000', peer: '[::]:7000', processHttp: '[::]:8001', admin: undefined };

test.each([
  ['db.example', 'db.example', undefined],
  ['10.0.0.1:443', '10.0.0.1', 443],
  ['fd00::1', '[fd00::1]', undefined],
  ['[fd00::1]', '[fd00::1]', undefined],
  ['[fd00::1]:80', '[fd00::1]', 80],
])('%s can be advertised', (text, host, port) => {
  expect(advertised(text)).toEqual({ host, port });
});

test.each([
  '',
  ':80',
  'a:',
  'a:0',
  'a:65536',
  'a:1:2',
  'http://a',
  'a/b',
  'a b',
  '0.0.0.0',
  '0',
  '::',
  '[0::0]:80',
])('"%s" cannot be advertised', (text) => {
  expect(() => advertised(text)).toThrow(/HOST or HOST:PORT|Nobody can reach/);
});

test('each process advertises the ports that follow those of the first one', () => {
  const first = { '[::]:8000': 'x:80', '[::]:8001': 'x:81', '[::]:7000': 'y:70' };
  expect(advertisedForAll({ ...HOST, advertised: first }, 2)).toEqual({
    ...first,
    '[::]:8002': 'x:82',
    '[::]:7001': 'y:71',
  });
});

test.each([
  [{ '[::]:7000': 'x:65535' }, 'from that of --advertise-peer on'],
  [
    { '[::]:8000': 'x:8002', '[::]:8001': 'x:8001' },
    'process 2 the port 8002, which --advertise-http takes',
  ],
  [
    { '[::]:8000': 'x:7001', '[::]:7000': 'x:7000' },
    '--advertise-peer gives process 2 the port 7001',
  ],
])('two processes cannot advertise %j', (addresses, reason) => {
  expect(portObstacle({ ...HOST, advertised: addresses }, 2)).toContain(reason);
});

test('a node listens for nodes on all interfaces only if it advertises an address', async () => {
  const options = {
    name: 'a',
    directory: undefined,
    peer: '0.0.0.0:7000',
    initialCluster: [],
    join: ['b:7000'],
  };
  await expect(checkClusterOptions(options)).rejects.toThrow('cannot reach this one at 0.0.0.0');
  await checkClusterOptions({ ...options, advertised: { '0.0.0.0:7000': 'a:7000' } });
});
