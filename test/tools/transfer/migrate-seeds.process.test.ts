import { isDeepStrictEqual } from 'node:util';
import { expect, test } from 'vitest';
import { SimRandom } from '../../../src/sim/index.ts';
import { errorSummary, forEach, pause } from '../../../src/tools/client/index.ts';
import { seeds } from '../../support/seeds.ts';
import { type MigrationScene, useScenes } from './migrate-scene.ts';
import { Shell } from './support.ts';

const SEEDS = seeds(20);
const COUNT = SEEDS.length;
/** A migration mostly waits for pages. */
const AT_ONCE = 20;
/** So many seeds share one with real processes. */
const SEEDS_PER_COMMAND = 20;
const KEYS = 30;
const VIEWS = ['NEW_IMAGE', 'NEW_AND_OLD_IMAGES', 'KEYS_ONLY'];

const sceneOf = useScenes();

interface Attempt {
  readonly finishes: boolean;
  /** The number of the request to the source at which it is killed. */
  readonly killedAt?: number;
  readonly onScan?: () => Promise<unknown>;
}

/** Resolves with the exit code. Only a kill, or writes during `--finish`, may keep it from being 0. */
async function attempt(
  scene: MigrationScene,
  url: string | undefined,
  { finishes, killedAt, onScan }: Attempt,
): Promise<number> {
  let calls = 0;
  const before = async (operation: string, kill: () => unknown) => {
    if (++calls === killedAt) await kill();
    else if (operation === 'Scan') await onScan?.();
  };
  if (url === undefined) {
    const run = scene.start({ finishes, before: (_, operation) => before(operation, run.kill) });
    const { code, reason } = await run.ended;
    if (code === 1 && reason !== 'changing' && reason !== 'different') throw new Error(reason);
    return code;
  }
  const command = new Shell().start(
    `exec flotilla migrate --from ${url} --to ${scene.to} --tables ${scene.table} --state ${scene.directory} ${finishes ? '--finish' : ''}`,
  );
  scene.proxy.before = (operation) =>
    /^(Put|Delete)Item$/.test(operation) || before(operation, () => command.end('SIGKILL'));
  const { code } = await command.finished;
  scene.proxy.before = () => {};
  return code ?? 137;
}

/** The seed decides the writes, the pages and the kills, but not how they interleave. */
async function migrate(seed: number): Promise<string> {
  const [random, plan] = [new SimRandom(seed, 'writes'), new SimRandom(seed, 'plan')];
  const StreamSpecification = { StreamEnabled: true, StreamViewType: VIEWS[seed % VIEWS.length] };
  const scene = await sceneOf(`seed-${seed}`, { seed, definition: { StreamSpecification } });
  const { proxy } = scene;
  const url = seed % SEEDS_PER_COMMAND === 1 ? await proxy.listen() : undefined;
  let version = 0;
  const write = () => {
    const id = `item ${random.below(KEYS)}`;
    return random.below(5) === 0 ? scene.remove(id) : scene.put(id, { n: { N: `${++version}` } });
  };
  // The first shards are 26 hours old at the end, and have lost their first half.
  for (const [half, hours] of [4, 4, 7, 7, 3, 1].entries()) {
    for (let i = 0; i < 6; i++) await write();
    await proxy.age(hours);
    if (half === 1 || half === 3) await proxy.rollOver();
  }
  await proxy.trim(24);

  const cutOver = new AbortController();
  const writing = (async () => {
    for (; !cutOver.signal.aborted; await pause(random.below(300), cutOver.signal)) {
      await write();
      const event = random.below(40);
      if (event < 2) await proxy.rollOver();
      else if (event < 5) proxy.expireIterators();
    }
  })();
  try {
    for (let kills = 1 + plan.below(3); kills > 0; kills--) {
      await attempt(scene, url, { finishes: false, killedAt: 1 + plan.below(90) });
      // The migration is away for so long that its iterators expire, or even its records.
      if (plan.below(3) === 0) proxy.expireIterators();
      if (plan.below(10) === 0) await proxy.trim(0);
    }
  } finally {
    cutOver.abort();
    await writing;
  }

  // Some last writes are behind more empty pages than any reader would wait for.
  const usual = proxy.gap;
  await proxy.pull();
  if (plan.below(2) === 0) proxy.gap = () => 10 + random.below(40);
  for (let i = 0; i < 3; i++) await write();
  await proxy.pull();
  const hasStraggler = proxy.gap === usual && plan.below(2) === 0;
  proxy.gap = usual;

  let code = 1;
  if (hasStraggler) {
    let scans = 1 + plan.below(8);
    const onScan = async () => --scans === 0 && write();
    code = await attempt(scene, url, { finishes: true, onScan });
  } else if (plan.below(2) === 0) {
    code = await attempt(scene, url, { finishes: true, killedAt: 1 + plan.below(160) });
    // Without a switch, the application goes on with the source.
    if (code !== 0) await write();
  }
  if (code !== 0) code = await attempt(scene, url, { finishes: true });
  if (code !== 0) return 'refused';
  return isDeepStrictEqual(...(await scene.items()))
    ? 'equal'
    : 'exit code 0 with different tables';
}

test('[M6] migrations from streams like those of DynamoDB, with writes and kills, end with equal tables', {
  timeout: 120_000 + 5_000 * COUNT,
}, async () => {
  const outcomes: Record<string, number[]> = { equal: [], refused: [] };
  await forEach(SEEDS, AT_ONCE, async (seed) => {
    const outcome = await migrate(seed).catch(errorSummary);
    outcomes[outcome] = [...(outcomes[outcome] ?? []), seed];
  });
  const { equal = [], refused, ...wrong } = outcomes;
  console.log(`${equal.length} of ${COUNT} are equal; the others:`, { refused, ...wrong });
  expect(wrong).toEqual({});
  expect(equal.length).toBeGreaterThanOrEqual(0.95 * COUNT);
});
