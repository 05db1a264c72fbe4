import { expect, it } from 'vitest';
import { utf8 } from '../../../src/base/bytes/index.ts';
import { NEWEST_LEVEL } from '../../../src/base/levels/index.ts';
import type { ShardEpoch } from '../../../src/state/controller/index.ts';
import { encodeAction, storageKey } from '../../../src/state/item/index.ts';
import {
  type ArchiveState,
  type BackupMark,
  copiedItems,
  type DataCommand,
  NO_SETTINGS,
  queryKindOf,
} from '../../../src/state/store/index.ts';
import { keyOf, putOf } from '../../support/world.ts';
import { install, putting, TestReplica } from './machine.ts';

const key = storageKey(1, keyOf('a'));
const place = { table: 1, hash: keyOf('a').hash };
const attempt = { router: 9, sequence: 1, age: 1, places: [place, { ...place, table: 2 }] };
const PREPARE: DataCommand = {
  kind: 'prepare',
  attempt,
  floor: 0,
  deadline: 10_000,
  givesUp: false,
  token: undefined,
  call: undefined,
  items: [{ position: 0, key, action: encodeAction(putOf('a', 'transacted')) }],
};
const commit = (mark: BackupMark): DataCommand => ({
  kind: 'settle',
  floors: [],
  steps: [{ kind: 'commit', id: { router: 9, sequence: 1, position: 0 }, place, mark }],
});
const cut = (step: 'open' | 'take'): DataCommand => ({
  kind: 'cut-shards',
  step,
  cut: 5,
  tables: [{ table: 1, space: 5, shards: [{ shard: 1, epoch: 1 }] }],
});

async function archived(...commands: readonly DataCommand[]): Promise<TestReplica> {
  const replica = await TestReplica.open();
  const configure = {
    kind: 'configure-shard',
    shard: 1,
    epoch: 1,
    settings: { ...NO_SETTINGS, map: 1, archive: 3 },
  } as const;
  for (const command of [
    { kind: 'raise-level', level: NEWEST_LEVEL } as const,
    install(),
    configure,
    ...commands,
  ])
    expect(replica.apply(1, command).kind).toMatch(/done|voted/);
  return replica;
}

function resolvedIn({ machine, state }: TestReplica): number | undefined {
  const request = { kind: 'archive-state', group: 1 } as const;
  return (machine.query(queryKindOf(request).begin(request), state) as ArchiveState).shards[0]
    ?.resolved;
}

function copyOf({ machine, state }: TestReplica, shard = 1): string {
  const slice = machine.query(copiedItems(shard, { cut: 5 }, key), state);
  return typeof slice === 'string'
    ? slice
    : slice.items
        .map(({ item: { json } }) => JSON.parse(new TextDecoder().decode(json)).v.S)
        .join();
}

it.each([
  ['a write', putting(1, 1, 'a', 'v')],
  ['a prepare', PREPARE],
])('[P2] a cut is not taken after %s, even if it is opened again', async (_, command) => {
  const replica = await (await archived(cut('open'), command, cut('open'))).restart();
  expect(replica.apply(1, cut('take')).kind).toBe('wrong-shard');
});

it('[P2] the copy has what an item was at the cut, however often it changes', async () => {
  const replica = await archived(
    putting(1, 1, 'a', 'old'),
    cut('open'),
    cut('take'),
    putting(1, 2, 'a', 'new'),
    putting(1, 3, 'a', 'newer'),
  );
  expect(copyOf(await replica.restart())).toBe('old');
});

it.each([
  [[], 'transacted'],
  [[5], 'old'],
])(
  '[P3] the copy waits for a transaction from before the cut, whose mark %j decides',
  async (cuts, value) => {
    const replica = await archived(putting(1, 1, 'a', 'old'), PREPARE, cut('open'), cut('take'));
    expect(copyOf(replica)).toBe('wait');
    replica.apply(1, commit({ stamp: 2, cuts }));
    expect(copyOf(replica)).toBe(value);
  },
);

it('[P3, P5] a resolved timestamp stays below a lock, and later writes get stamps above the commit and above what their router has seen', async () => {
  const close = (stamp: number): DataCommand => ({
    kind: 'close-timestamp',
    stamp,
    acknowledged: [],
  });
  const replica = await (await archived(close(100), PREPARE, close(200))).restart();
  expect(resolvedIn(replica)).toBe(100);
  replica.apply(1, commit({ stamp: 500, cuts: [] }));
  expect(replica.apply(1, putting(1, 1, 'a', 'v'))).toMatchObject({ stamp: 501 });
  expect(replica.apply(1, { ...putting(1, 2, 'b', 'v'), after: 900 })).toMatchObject({
    stamp: 901,
  });
  expect(resolvedIn(replica)).toBe(901);
});

it('[P7] a late batch of a restore does not overwrite the write of a client', async () => {
  const batch = (sequence: number): DataCommand => ({
    kind: 'load-items',
    shard: 1,
    epoch: 1,
    sequence,
    items: [{ key, item: { size: 3, json: utf8('{"pk":{"S":"a"}}') } }],
  });
  const replica = await archived(batch(0), putting(1, 1, 'a', 'of a client'));
  expect([0, 1].map((sequence) => replica.apply(1, batch(sequence)).kind)).toEqual([
    'wrong-shard',
    'wrong-shard',
  ]);
});

it.each([
  ['both', [1, 2], 'old'],
  ['only one', [1], 'no-cut'],
])('[P2] a merged shard has a cut only if both parts had it: %s', async (_, ids, copy) => {
  const replica = await TestReplica.open();
  const middle = '8000000000000000';
  const shard = keyOf('a').hash.high < 0x8000_0000 ? 1 : 2;
  const [lower, upper] = [1, 2].map((id) => ({ shard: id, epoch: 1 })) as [ShardEpoch, ShardEpoch];
  const tables = [{ table: 1, space: 5, shards: ids.map((id) => ({ shard: id, epoch: 1 })) }];
  const commands: DataCommand[] = [
    { kind: 'raise-level', level: NEWEST_LEVEL },
    install(1, { hashEnd: middle }),
    install(2, { hashStart: middle }),
    { ...putting(1, 1, 'a', 'old'), shard },
    { kind: 'cut-shards', step: 'open', cut: 5, tables },
    { kind: 'cut-shards', step: 'take', cut: 5, tables },
    { kind: 'merge-shards', from: [lower, upper], into: 3, config: 2 },
    { ...putting(1, 2, 'a', 'new'), shard: 3, epoch: 2 },
  ];
  for (const command of commands) expect(replica.apply(1, command).kind).toBe('done');
  expect(copyOf(await replica.restart(), 3)).toBe(copy);
});
