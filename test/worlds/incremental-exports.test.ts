import { expect, it } from 'vitest';
import { defaultArn } from '../../src/api/dynamodb/index.ts';
import { utf8Text } from '../../src/base/bytes/index.ts';
import { type ArchiveIndex, archiveFolder, Folder } from '../../src/cluster/backups/index.ts';
import { SimRandom } from '../../src/sim/random.ts';
import type { FileRef } from '../../src/state/controller/index.ts';
import { ON } from '../support/backups.ts';
import { mapOf } from '../support/nodes.ts';
import { allow, callerWith } from '../support/policies.ts';
import { seeds } from '../support/seeds.ts';
import { started } from '../support/transfers.ts';

// `SEEDS=300 npx vitest run worlds/incremental-exports` tries 300 worlds.

type Item = Readonly<Record<string, { readonly S?: string; readonly N?: string }>>;
type State = ReadonlyMap<string, Item>;
interface Line {
  readonly Item?: Item;
  readonly Metadata?: { readonly WriteTimestampMicros: { readonly N: string } };
  readonly Keys?: Item;
  readonly OldImage?: Item;
  readonly NewImage?: Item;
}
type Scene = Awaited<ReturnType<typeof started>>;

const TableName = 'orders';
const EXPORT = { TableArn: defaultArn(TableName), S3Bucket: 'exchange' };
const SORTED = {
  KeySchema: [
    { AttributeName: 'pk', KeyType: 'HASH' },
    { AttributeName: 'sk', KeyType: 'RANGE' },
  ],
  AttributeDefinitions: [
    { AttributeName: 'pk', AttributeType: 'S' },
    { AttributeName: 'sk', AttributeType: 'N' },
  ],
};
const PERIODS = 4;

const nameOf = (item: Item = {}) => `${item['pk']?.S} ${item['sk']?.N}`;
const keyOf = ({ pk, sk }: Item = {}) => ({ pk, sk });
const incremental = (ExportFromTime: number, ExportToTime?: number, ExportViewType?: string) => ({
  ...EXPORT,
  ExportType: 'INCREMENTAL_EXPORT',
  IncrementalExportSpecification: { ExportFromTime, ExportToTime, ExportViewType },
});

/** Reads an export as a warehouse does, through its manifest. */
async function linesOf({ store, ended }: Scene, arn: string): Promise<Line[]> {
  const description = await ended(arn);
  expect(description).toMatchObject({ ExportStatus: 'COMPLETED' });
  const read = (key: string) =>
    utf8Text(store.plain.files.get(`buckets/exchange/${key}`) as Uint8Array)
      .split('\n')
      .flatMap((text) => (text ? JSON.parse(text) : []));
  const [{ manifestFilesS3Key }] = read(description['ExportManifest'] ?? '');
  const lines = read(manifestFilesS3Key).flatMap(({ dataFileS3Key }) => read(dataFileS3Key));
  expect(description['ItemCount']).toBe(lines.length);
  return lines;
}

/** The records that lead from one state of the model to another, without their metadata. */
function difference(before: State, after: State, view: string): Map<string, unknown> {
  const records = new Map<string, unknown>();
  for (const name of new Set([...before.keys(), ...after.keys()])) {
    const [old, NewImage] = [before.get(name), after.get(name)];
    if (JSON.stringify(old) === JSON.stringify(NewImage)) continue;
    const OldImage = view === 'NEW_IMAGE' ? undefined : old;
    records.set(name, { Keys: keyOf(old ?? NewImage), OldImage, NewImage });
  }
  return records;
}

function byKey(lines: readonly Line[]): Map<string, unknown> {
  const records = new Map(lines.map(({ Metadata: _, ...rest }) => [nameOf(rest.Keys), rest]));
  expect(records.size).toBe(lines.length);
  return records;
}

/** Only a merge makes a run that spans several rounds. */
async function hasMerged({ one, world }: Scene): Promise<boolean> {
  const head = await world.settle(one.backups.head(mapOf(world)));
  const folder = new Folder(one.catalogue.access, archiveFolder(head?.archive ?? ''));
  const index = folder.getDocument<ArchiveIndex>(head?.tables[0]?.index as FileRef);
  return (await world.settle(index)).runs.some((run) => run.lastStamp - run.firstStamp > 2e6);
}

/** Writes to the table and to its model. Few values make items that are written back to what they were. */
async function write({ one, world }: Scene, model: Map<string, Item>, random: SimRandom) {
  // One partition has a third of the items, and so spans several files.
  const draw = (): Item => ({
    pk: { S: random.once(3) ? 'large' : `p${random.below(30)}` },
    sk: { N: `${random.below(random.pick([2, 40]))}` },
    v: { S: `${random.below(2)}`.repeat(80) },
  });
  for (let step = 0, steps = random.pick([0, 3, 25, 50]); step < steps; step++) {
    const drawn = Array.from({ length: random.pick([1, 1, 2, 6]) }, draw);
    const members = [...new Map(drawn.map((item) => [nameOf(item), item]))].map(([name, item]) => {
      if (random.once(4)) {
        model.delete(name);
        return { Delete: { TableName, Key: keyOf(item) } };
      }
      const expires = random.once(12) && { ttl: { N: `${Math.floor(world.time.wall / 1000)}` } };
      if (expires) model.delete(name);
      else model.set(name, item);
      return { Put: { TableName, Item: { ...item, ...expires } } };
    });
    const [[kind, member] = []] = Object.entries(members[0] ?? {});
    if (members.length > 1) await one.ok('TransactWriteItems', { TransactItems: members });
    else await one.ok(`${kind}Item`, member as object);
    await world.run(random.pick([0, 0, 300]));
  }
  while ((await one.scan(TableName)).some((text) => text.includes('ttl'))) await world.run(500);
}

/** The bound of a period, and the state before it. Most bounds are the very timestamp of a write, whose item the next period may delete. */
async function mark({ one, world }: Scene, model: Map<string, Item>, random: SimRandom) {
  const state = new Map(model);
  const time = await one.now();
  if (random.once(4)) return { time, state };
  const [short, kept] = [`short ${time}`, `kept ${time}`].map((S) => ({
    pk: { S },
    sk: { N: '0' },
  }));
  const TransactItems = [short, kept].map((Item) => ({ Put: { TableName, Item } }));
  await one.ok('TransactWriteItems', { TransactItems });
  model.set(nameOf(kept), kept as Item);
  await one.ok('DeleteItem', { TableName, Key: short });
  await world.until(() => !one.backups.isInDoubt({ time: 0 }), 120_000);
  const period = { TableName, ExportFromTime: time, ExportToTime: await one.now() };
  for (;;) {
    const { Records } = Object(await one.ok('FlotillaListChanges', period)) as { Records?: Line[] };
    if (Records) return { time: Number(Records[0]?.Metadata?.WriteTimestampMicros.N) / 1e6, state };
    await world.run(200);
  }
}

it.each(seeds(6))(
  '[P23] a full export and the incremental ones after it equal the model, in world %i',
  async (seed) => {
    const random = new SimRandom(seed, 'writes');
    const scene = await started(seed, {
      nodes: random.pick([1, 3, 3]),
      thresholds: {
        archiveMs: 400,
        backupFileBytes: random.pick([300, 2_000]),
        rebaseBytes: random.pick([2_000, 1e9]),
        rebaseMs: 4_000,
        garbageMs: 8_000,
        splitBytes: 3_000,
      },
    });
    const { one, world, begin, killLeader } = scene;
    const model = new Map<string, Item>();
    await one.create(TableName, 0, SORTED);
    const TimeToLiveSpecification = { AttributeName: 'ttl', Enabled: true };
    await one.ok('UpdateTimeToLive', { TableName, TimeToLiveSpecification });
    await write(scene, model, random);
    await one.ok('UpdateContinuousBackups', { TableName, ...ON });
    await world.run(3_000);
    const marks = [await mark(scene, model, random)];
    const shards = () => mapOf(world).tables.flatMap((table) => table.shards).length;
    const shardsAtFirst = shards();
    while (marks.length <= PERIODS || shards() === shardsAtFirst || !(await hasMerged(scene))) {
      await write(scene, model, random);
      marks.push(await mark(scene, model, random));
    }
    const markAt = (i: number) => marks[i] as (typeof marks)[number];

    const exported = async (from: number, to: number) => {
      const view = random.pick(['NEW_IMAGE', 'NEW_AND_OLD_IMAGES']);
      const [first, last] = [markAt(from), markAt(to)];
      const arn = await begin('Export', incremental(first.time, last.time, view));
      if (random.once(4)) {
        await world.run(random.between(0, 300));
        await killLeader();
        await world.until(() => world.isReady, 60_000);
      }
      const lines = await linesOf(scene, arn);
      expect(byKey(lines)).toEqual(difference(first.state, last.state, view));
      const times = lines.map(({ Metadata }) => Number(Metadata?.WriteTimestampMicros.N) / 1e6);
      expect(times.filter((time) => !(time >= first.time && time < last.time))).toEqual([]);
      return lines;
    };
    const full = await begin('Export', { ...EXPORT, ExportTime: markAt(0).time });
    const copy = new Map((await linesOf(scene, full)).map(({ Item }) => [nameOf(Item), Item]));
    for (let from = 0, to = 0; from < marks.length - 1; from = to) {
      to = Math.min(marks.length - 1, from + 1 + random.below(marks.length / 3));
      for (const { Keys, NewImage } of await exported(from, to))
        if (NewImage) copy.set(nameOf(Keys), NewImage);
        else copy.delete(nameOf(Keys));
    }
    expect(copy).toEqual(markAt(marks.length - 1).state);
    await exported(0, marks.length - 1);

    const Limit = random.pick([5, 20, 1_000]);
    const [first, last] = [markAt(random.below(marks.length - 1)), markAt(marks.length - 1)];
    const period = { TableName, ExportFromTime: first.time, ExportToTime: last.time };
    await world.until(() => !one.backups.isInDoubt({ time: 0 }), 120_000);
    const listed = async (input: object) => {
      const lines: Line[] = [];
      let NextToken: string | undefined;
      do {
        const page = Object(await one.ok('FlotillaListChanges', { ...input, Limit, NextToken }));
        lines.push(...page.Records);
        ({ NextToken } = page);
      } while (NextToken);
      return lines;
    };
    expect(byKey(await listed(period))).toEqual(
      difference(first.state, last.state, 'NEW_AND_OLD_IMAGES'),
    );
    // Without a first time, the pages have each item of the instant once (M8).
    const items = await listed({ TableName, ExportToTime: first.time });
    expect(new Map(items.map(({ Item }) => [nameOf(Item), Item]))).toEqual(first.state);
    expect(items).toHaveLength(first.state.size);
    expect(world.failures).toEqual([]);
  },
);

it('[P23] gives a write to the period that begins at its timestamp, and ends at the present by default', async () => {
  const scene = await started(1);
  const { one, begin, ended, archived } = scene;
  await archived(2);
  await one.world.run(2_000);
  const from = await one.now();
  await one.fill(TableName, 1, 'second');
  const request = { ...incremental(from), ClientToken: 'once' };
  const arn = await begin('Export', request);
  await one.fill(TableName, 2, 'too late');
  const lines = await linesOf(scene, arn);
  expect(lines).toMatchObject([
    { OldImage: { v: { S: 'first' } }, NewImage: { v: { S: 'second' } } },
  ]);
  expect(await begin('Export', request)).toBe(arn);
  const description = await ended(arn);
  expect(description).not.toHaveProperty('ExportTime');
  expect(description).toMatchObject({
    IncrementalExportSpecification: {
      ExportFromTime: from,
      ExportToTime: Math.ceil(from),
      ExportViewType: 'NEW_AND_OLD_IMAGES',
    },
  });
  expect(await one.ok('ListExports', {})).toMatchObject({
    ExportSummaries: [{ ExportType: 'INCREMENTAL_EXPORT' }],
  });
  const micros = Number(lines[0]?.Metadata?.WriteTimestampMicros.N);
  const between = async (first: number, end: number) =>
    linesOf(scene, await begin('Export', incremental(first / 1e6, end / 1e6)));
  expect(await between(micros - 1_000, micros)).toEqual([]);
  expect(await between(micros, micros + 1)).toEqual(lines);
  expect(await between(micros + 1, micros + 1_000)).toEqual([]);
});

it('[P23] refuses a period of which the archive lacks a part, although it has both ends', async () => {
  const scene = await started(2);
  const { one, world, store, begin, archived } = scene;
  const early = await one.now();
  await archived(2);
  await world.run(2_000);
  const first = await one.now();
  await world.run(2_000);
  await one.fill(TableName, 2, 'lost');
  await world.run(2_000);
  for (const name of [...store.plain.files.keys()])
    if (name.includes('/run-')) await store.plain.delete(name);
  await world.run(30_000);
  const second = await one.now();
  await one.fill(TableName, 1, 'kept');
  const third = await one.now();
  for (const [from, to] of [
    [early, first],
    [first, third],
    [first, undefined],
    [third, second],
    [second, second],
    [second, third + 3_600],
    [third + 3_600, undefined],
    [-1e300, 1e300],
  ] as const)
    expect(await one.call('ExportTableToPointInTime', incremental(from, to)), `${from} ${to}`).toBe(
      'InvalidExportTimeException',
    );
  expect(await linesOf(scene, await begin('Export', incremental(first, first + 0.5)))).toEqual([]);
  expect(await linesOf(scene, await begin('Export', incremental(second, third)))).toMatchObject([
    { OldImage: { v: { S: 'lost' } }, NewImage: { v: { S: 'kept' } } },
  ]);
});

it('[P11, P23] filters full and incremental exports by the rules of Query', async () => {
  const scene = await started(6, { nodes: 3, thresholds: { backupFileBytes: 300 } });
  const { one, world, begin, ended } = scene;
  const itemOf = (pk: string, sk: number, v: string) => ({
    pk: { S: pk },
    sk: { N: `${sk}` },
    v: { S: v },
  });
  const put = (Item: Item) => one.ok('PutItem', { TableName, Item });
  await one.create(TableName, 0, SORTED);
  for (const pk of ['a', 'b', 'c'])
    for (let sk = 0; sk < 20; sk++) await put(itemOf(pk, sk, sk % 2 ? 'odd' : 'even'));
  await one.ok('UpdateContinuousBackups', { TableName, ...ON });
  await world.run(3_000);
  const from = await one.now();
  const filtered = async (request: object, FilterSpecification: object) =>
    linesOf(scene, await begin('Export', { ...request, FilterSpecification }));

  const narrow = {
    KeyConditionExpression: 'pk = :pk AND sk > :sk',
    FilterExpression: '#v = :v',
    ProjectionExpression: 'sk',
    ExpressionAttributeNames: { '#v': 'v' },
    ExpressionAttributeValues: { ':pk': { S: 'b' }, ':sk': { N: '15' }, ':v': { S: 'odd' } },
  };
  const request = { ...EXPORT, ClientToken: 'once', FilterSpecification: narrow };
  const arn = await begin('Export', request);
  expect(await linesOf(scene, arn)).toEqual(['17', '19'].map((N) => ({ Item: { sk: { N } } })));
  expect(await ended(arn)).toMatchObject({ FilterSpecification: narrow, BilledSizeBytes: 8 });
  const values = { ...narrow.ExpressionAttributeValues, ':v': { S: 'even' } };
  const other = {
    ...request,
    FilterSpecification: { ...narrow, ExpressionAttributeValues: values },
  };
  expect(await one.call('ExportTableToPointInTime', other)).toBe('ExportConflictException');
  const odd = { FilterExpression: 'v = :v', ExpressionAttributeValues: { ':v': { S: 'odd' } } };
  expect(await filtered(EXPORT, odd)).toHaveLength(30);
  expect(await filtered(EXPORT, {})).toHaveLength(60);
  expect(await filtered(EXPORT, { FilterExpression: 'attribute_not_exists(pk)' })).toEqual([]);

  await put(itemOf('a', 0, 'odd'));
  await put(itemOf('a', 1, 'even'));
  for (const sk of [2, 3])
    await one.ok('DeleteItem', { TableName, Key: keyOf(itemOf('a', sk, '')) });
  const [even, isOdd] = ['even', 'odd'].map((S) => ({ v: { S } }));
  const changes = await filtered(incremental(from), { ...odd, ProjectionExpression: 'v' });
  expect([...byKey(changes).values()]).toEqual([
    { Keys: keyOf(itemOf('a', 0, '')), OldImage: even, NewImage: isOdd },
    { Keys: keyOf(itemOf('a', 3, '')), OldImage: isOdd },
  ]);

  for (const FilterSpecification of [
    { ...narrow, ExpressionAttributeNames: { '#v': 'sk' } },
    { ...odd, FilterExpression: undefined, KeyConditionExpression: 'v = :v' },
    { ...odd, FilterExpression: undefined, KeyConditionExpression: 'pk > :v' },
    { ...odd, FilterExpression: 'attribute_exists(v)' },
    { ...odd, ExpressionAttributeValues: { ':v': { N: 'x' } } },
    { FilterExpression: '' },
    { ProjectionExpression: 'v, v' },
  ])
    expect(await one.call('ExportTableToPointInTime', { ...EXPORT, FilterSpecification })).toBe(
      'ValidationException',
    );
});

it('[P24, Z3] replaces an item on all replicas only if all of it is as expected, and only for a caller who may read it', async () => {
  const { one, world } = await started(5, { nodes: 3 });
  await one.create(TableName, 1);
  const Key = { pk: { S: 'k0' } };
  const replace = (ExpectedItem: object | undefined, Item?: object, more = {}) =>
    one.call('FlotillaReplaceItem', { TableName, Key, ExpectedItem, Item }, more);
  const first = { v: { S: 'first' }, ...Key };
  const deep = Array.from({ length: 31 }).reduce((value) => ({ L: [value] }), { N: '1' });
  for (const other of [undefined, Key, { ...first, deep }, { ...Key, v: { S: 'other' } }])
    expect(await replace(other)).toBe('ConditionalCheckFailedException');
  for (const actions of ['PutItem DeleteItem', 'GetItem PutItem'])
    expect(await replace(first, undefined, { caller: callerWith('ann', allow(actions)) })).toBe(
      'AccessDeniedException',
    );
  expect(await replace(first, { ...Key, deep })).toEqual({});
  expect(await replace({ ...Key, deep })).toEqual({});
  expect(await replace(undefined, first)).toEqual({});
  await world.run(2_000);
  expect(await one.scan(TableName)).toEqual([JSON.stringify(Object.entries(first).sort())]);
  expect(world.failures).toEqual([]);
});

it('[Z1] shows changes only to a caller who may export and scan all of the table', async () => {
  const { one, world, archived } = await started(4);
  await archived(1);
  await world.run(2_000);
  const request = { TableName, ExportFromTime: await one.now() };
  const asked = (...statements: object[]) =>
    one.call('FlotillaListChanges', request, { caller: callerWith('ann', ...statements) });
  const own = { 'ForAllValues:StringEquals': { 'dynamodb:LeadingKeys': ['ann'] } };
  const [mayExport, mayScan] = [allow('ExportTableToPointInTime'), allow('Scan')];
  for (const statements of [[mayExport], [mayScan], [mayExport, allow('Scan', TableName, own)]])
    expect(await asked(...statements)).toBe('AccessDeniedException');
  expect(await asked(mayExport, mayScan)).toHaveProperty('ExportToTime');
});
