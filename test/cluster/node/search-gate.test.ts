import { expect, test } from 'vitest';
import { SearchGate } from '../../../src/cluster/node/data/search-gate.ts';
import type { DataReplica } from '../../../src/cluster/node/hosting/replicas.ts';
import { hashBound, partitionPrefix, successor, tableEnd } from '../../../src/state/item/index.ts';
import type { GroupReply, Query, SearchRequest } from '../../../src/state/store/index.ts';
import { GroupCodes } from '../../../src/state/store/vectors/cache.ts';
import { keyOf } from '../../support/world.ts';

const GIB = 1024 ** 3;
const WHOLE = { from: hashBound(1, { high: 0, low: 0 }), to: tableEnd(1) };
const PREFIX = partitionPrefix(1, keyOf('tenant'));

/** Begins searches of a shard with a GiB of codes until one is refused. Returns the functions that end the others. */
function fill(gate: SearchGate, range = WHOLE) {
  const group = { shards: new Map([[1, { items: GIB / 1024 }]]), codes: new GroupCodes() };
  const machine = { query: (query: Query<number>) => query(group as never, undefined as never) };
  const held = { machine, replica: {} } as never as DataReplica;
  const request = { shard: 1, operation: { ...range, index: { dimensions: 1024 } } };
  const replies: GroupReply[] = [];
  const ends: ((reply: GroupReply) => void)[] = [];
  for (;;) {
    const end = gate.admit(held, request as SearchRequest, (reply) => replies.push(reply));
    if (!end) break;
    ends.push(end);
  }
  expect(replies).toEqual([{ kind: 'overloaded', reason: 'searches' }]);
  return ends;
}

test('[Q1] searches are admitted by the bytes that they scan, and any reply makes room', () => {
  const gate = new SearchGate(0);
  const ends = fill(gate);
  expect(ends).toHaveLength(4);
  ends[0]?.({ kind: 'wrong-shard' });
  expect(fill(gate)).toHaveLength(1);
});

test('[Q1] a larger cache admits more searches', () => {
  expect(fill(new SearchGate(3 * GIB))).toHaveLength(6);
});

test('[Q1] a search of one partition does not count as one of its whole shard', () => {
  expect(fill(new SearchGate(0), { from: PREFIX, to: successor(PREFIX) })).toHaveLength(4096);
});
