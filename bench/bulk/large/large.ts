/** The life of one table on nodes with little memory. The run can be resumed at any step. README.md explains it. */

import { mkdirSync } from 'node:fs';
import { resolve } from 'node:path';
import type { Sample } from '../../harness/comparison.ts';
import { writtenBytes } from '../../harness/device.ts';
import { loadOf, quiet } from '../../harness/proc.ts';
import { giveUp, refuse } from '../../harness/processes.ts';
import { PUBLISH, SERVERS } from '../../harness/run.ts';
import type { RunOf, Scenario } from '../../harness/scenario.ts';
import { figure } from '../../harness/tables.ts';
import { Client } from '../../load/client.ts';
import { LONG_WORK_MS } from '../../systems/cluster.ts';
import { countCosts, MICROSECONDS } from '../cost.ts';
import { writeObjects } from '../objects.ts';
import { patiently, waitUntil } from '../operator.ts';
import { addOrder, type Digests, emptyDigest, scanInto } from './checksums.ts';
import { LightLoad } from './light-load.ts';
import { judge, PEAK_MIB } from './results.ts';
import { Scene, TABLE } from './scene.ts';
import { readState, type StepRecord } from './state.ts';
import { STEPS, type Step } from './steps.ts';
import { Watch } from './watch.ts';

const FASTEST_GZIP = 1;
/** Nodes are at rest when together they use less than this share of a core, for this long. */
const [REST_LOAD, REST_MS] = [0.5, 3_000];

const DEFAULTS = {
  items: 10_000_000,
  objects: 36,
  overwrites: 0,
  keep: '',
  smaller: '',
  gigabytes: 50,
  ...PUBLISH,
  ...SERVERS,
};

export const large: Scenario<typeof DEFAULTS> = {
  about:
    '[The life of a table](#ten-million-orders) that is much larger than the memory. It takes up to 50 GB of disk.',
  defaults: DEFAULTS,
  tiny: ['--items 1000 --objects 2 --overwrites 50'],
  needs: ['root'],
  play,
};

async function play(run: RunOf<typeof DEFAULTS>): Promise<void> {
  const { items, keep, port, objects, overwrites } = run.options;
  const diskBytesMax = 1e9 * run.options.gigabytes;
  const smaller = run.options.smaller
    ? (readState(run.options.smaller) ?? refuse(`${run.options.smaller} has no run`))
    : undefined;
  const directory = keep ? resolve(keep) : run.directory;
  mkdirSync(directory, { recursive: true });
  const state = readState(directory) ?? {
    items,
    port,
    pids: [],
    revised: 0,
    isInDoubt: false,
    revisedInBackup: 0,
    peakDiskBytes: 0,
    steps: {},
  };
  if (state.items !== items) refuse(`${directory} has a run with --items ${state.items}`);

  const left = Object.entries<Step>(STEPS).filter(
    ([name]) => state.steps[name]?.isExact === undefined,
  );
  if (left.length > 0) {
    const scene = new Scene(directory, state, run.build(), overwrites);
    const watch = new Watch(scene, diskBytesMax);
    state.input ??= await writeInput(scene, watch, objects);
    await playSteps(scene, watch, left, state.input);
  }
  judge(run, state, diskBytesMax, smaller);
}

async function playSteps(
  scene: Scene,
  watch: Watch,
  left: readonly [string, Step][],
  input: Digests,
): Promise<void> {
  const { state } = scene;
  watch.begin('starting the nodes');
  await scene.start();
  for (const [name, step] of left) {
    const load = { requests: 0, errors: 0, throttled: 0, worstMs: 0 };
    const record: StepRecord = state.steps[name] ?? { isInterrupted: false, load };
    // A restart is repeated as a whole.
    if (state.steps[name] && !record.figures && !step.restarts) record.isInterrupted = true;
    state.steps[name] = record;
    scene.save();
    record.figures ??= await measure(scene, watch, step, record);
    scene.save();
    if (name === 'import') scene.removeInput();
    if (name === 'replace') await scene.retire();
    await untilApplied(scene);
    // The new node alone shows whether it has got everything.
    const nodes = scene.cluster.running.slice(name === 'replace' ? -1 : 0);
    const client = new Client(nodes.map((node) => node.port));
    record.isExact = await check(scene, watch, step, client, input);
    scene.save();
  }
}

async function writeInput(
  { bucket, orders }: Scene,
  watch: Watch,
  objects: number,
): Promise<Digests> {
  const digests = { table: emptyDigest(), email: emptyDigest(), status: emptyDigest() };
  watch.begin('writing the input', () => `${digests.table.count} orders`);
  const lineAt = (position: number) => {
    const order = orders.at(position);
    addOrder(digests, order);
    return `{"Item":${order.json}}`;
  };
  await writeObjects(bucket, { items: orders.count, objects }, lineAt, FASTEST_GZIP);
  return digests;
}

async function measure(
  scene: Scene,
  watch: Watch,
  step: Step,
  record: StepRecord,
): Promise<Sample> {
  const {
    cluster,
    directory,
    state: { items },
  } = scene;
  // Shards may begin to move after a step has come to rest. That is no cost of the next one.
  if (!record.isInterrupted) await untilAtRest(scene);
  watch.begin(step.title, () => `${record.load.errors} errors of clients`);
  watch.takePeaks();
  const [costs, device, began] = [
    countCosts(cluster, items),
    writtenBytes(directory),
    performance.now(),
  ];
  const elapsed = () => (performance.now() - began) / 1000;
  const load = new LightLoad(scene, step.use, record.load);
  const own = await step.work(scene, load);
  const seconds = elapsed();
  watch.begin(`${step.title}: coming to rest`);
  await untilNoTableChanges(scene);
  await load.stop();
  await untilApplied(scene);
  await quiet(cluster.pids);
  const { memory, disk, diskNow } = watch.takePeaks();
  const figures = {
    seconds,
    'until rest': elapsed(),
    ...costs(),
    'of the device': (writtenBytes(directory) - device) / items,
    [PEAK_MIB]: memory,
    'peak GB of disk': disk / 1e9,
    'GB afterwards': diskNow / 1e9,
    ...(own ?? {}),
  };
  const shown = Object.entries({ ...figures, ...record.load }).map(
    ([unit, value]) => `${unit} ${figure(value)}`,
  );
  scene.say(`${step.title}: ${shown.join('; ')}`);
  return figures;
}

function untilNoTableChanges({ cluster }: Scene): Promise<void> {
  const isDone = async () => (await cluster.status('limit=0')).totals.changing === 0;
  return waitUntil('no table changes', isDone);
}

/** The purge after a move shows only as work of the nodes. The scrub never ends, so they need not be idle. */
async function untilAtRest(scene: Scene): Promise<void> {
  const { cluster } = scene;
  await untilNoTableChanges(scene);
  const end = performance.now() + LONG_WORK_MS;
  await waitUntil('the nodes are at rest', async () => {
    const load = await loadOf(cluster.pids, REST_MS);
    if (load >= REST_LOAD && performance.now() > end) {
      giveUp(
        `the nodes have not come to rest in ${LONG_WORK_MS / 60_000} minutes: they use ${figure(load)} cores, and a step begins below ${REST_LOAD}`,
      );
    }
    return load < REST_LOAD;
  });
}

/** Resolves when the indexes have all changes, and every replica has applied what was committed by then. */
async function untilApplied({ cluster }: Scene): Promise<void> {
  await patiently(() => cluster.drain());
  const { groups } = await patiently(() => cluster.status('limit=0'));
  const committed = new Map(groups.map(({ id, commit }) => [id, commit]));
  await waitUntil('all replicas have caught up', async () =>
    (await cluster.status('limit=0')).groups.every(
      ({ id, leader, commit, lag }) =>
        leader !== '' &&
        Object.values(lag).every(
          (behind) => behind !== null && commit - behind >= (committed.get(id) ?? 0),
        ),
    ),
  );
}

async function check(
  scene: Scene,
  watch: Watch,
  { title, sources }: Step,
  client: Client,
  input: Digests,
): Promise<boolean> {
  const { state } = scene;
  const expected = structuredClone(input);
  for (let position = 0; position < state.revised; position++) {
    addOrder(expected, scene.orders.at(position), -1);
    addOrder(expected, scene.orders.at(position, true));
  }
  const found = sources.map((source) => ({ source, digest: emptyDigest() }));
  const counts = () => found.map(({ source, digest }) => `${source} ${digest.count}`).join(', ');
  watch.begin(`${title}: checking`, counts);
  const [costs, turn] = [countCosts(scene.cluster, state.items), Object.keys(state.steps).length];
  await Promise.all(
    found.map(({ source, digest }) => scanInto(digest, client, TABLE, source, turn)),
  );
  const wrong = found.flatMap(({ source, digest }) => {
    const [is, should] = [digest, expected[source]].map((one) => JSON.stringify(one));
    return is === should ? [] : [`${source} has ${is} instead of ${should}`];
  });
  if (sources.length === 0) {
    const { tables } = await patiently(() => scene.cluster.status(''));
    wrong.push(
      ...tables.filter(({ name }) => name.startsWith(TABLE)).map(({ name }) => `${name} is left`),
    );
  }
  const verdict =
    wrong.length === 0 ? `exact (${counts() || 'nothing is left'})` : `WRONG: ${wrong.join('; ')}`;
  scene.say(
    `${title}: ${verdict}; the check took the nodes ${figure(costs()[MICROSECONDS] ?? 0)} ${MICROSECONDS}`,
  );
  return wrong.length === 0;
}
