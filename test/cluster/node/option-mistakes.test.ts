import { expect, test } from 'vitest';
import { optionMistakes } from '../../../src/cluster/node/report/option-mistakes.ts';
import { isSameAddress } from '../../../src/server/startup/own-address.ts';

interface Case {
  readonly peer?: string;
  readonly join?: readonly string[];
  readonly list?: readonly string[];
  readonly removed?: readonly string[];
}

function isSeparate({ peer = '10.0.0.1:7000', join = [], list = [], removed = [] }: Case): boolean {
  const self = { name: 'a', incarnation: '1', http: '', peer, zone: '' };
  const initialCluster = list.map((name) => ({ name, address: peer }));
  const options = { identity: self, peer, join, initialCluster, isSameAddress };
  const roster = {
    number: 1,
    nodes: [{ ...self, draining: false, group: 1 }],
    removed: removed.map((name) => ({ name, incarnation: name })),
    groups: [],
  };
  type Options = Parameters<typeof optionMistakes>[0];
  const record = { clusterId: 'c', nodes: [self] };
  return optionMistakes(options as unknown as Options, record, roster).length > 0;
}

test.each<[string, Case, boolean]>([
  ['another node', { join: ['10.0.0.11:7000'] }, true],
  ['another port', { join: ['10.0.0.1:7001'] }, true],
  ['another loopback address', { peer: '127.0.0.1:7000', join: ['127.0.0.2:7000'] }, true],
  ['a list with another host', { list: ['a', 'a.2', 'b'] }, true],
  ['another node, after a process was removed', { join: ['b:7000'], removed: ['a.2'] }, true],
  ['a host that was removed', { join: ['b:7000'], removed: ['b'] }, false],
  ['its own processes', { list: ['a', 'a.2'] }, false],
  ['itself as localhost', { peer: '127.0.0.1:7000', join: ['localhost:7000'] }, false],
  [
    'itself by a short name',
    { peer: 'a.flotilla.prod.svc:7000', join: ['a.flotilla:7000'] },
    false,
  ],
])('[C7] a node that has always been alone is given %s', (_, given, isMistake) => {
  expect(isSeparate(given)).toBe(isMistake);
});
