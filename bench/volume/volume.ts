import { randomBytes, randomInt } from 'node:crypto';
import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { anonymousMib, sleep } from '../harness/proc.ts';
import { percentile } from '../harness/ratios.ts';
import { type Build, PUBLISH, SERVERS } from '../harness/run.ts';
import type { RunOf, Scenario } from '../harness/scenario.ts';
import { OK, THROTTLED } from '../load/client.ts';
import { closedLoop } from '../load/loops.ts';
import { Paced } from '../load/paced.ts';
import { Cluster } from '../systems/cluster.ts';
import { ModelledVolume, makeImage } from './modelled-volume.ts';

const TABLE = 'items';
const MIB = 1024 * 1024;
/** The volume has room for the log and the reserve, and for this multiple of the items. */
const ROOM = { bytes: 2048 * MIB, perByte: 4 };
const P99_RATIO_MAX = 3;

const DEFAULTS = {
  keys: 1_000_000,
  size: 1_000,
  requests: 3_000,
  rate: 1_000,
  connections: 64,
  seconds: 120,
  compare: '',
  ...PUBLISH,
  ...SERVERS,
  // A real disk below the model would add stalls of its own.
  data: '/dev/shm',
};
type VolumeRun = RunOf<typeof DEFAULTS>;

export const volume: Scenario<typeof DEFAULTS> = {
  about:
    'Random puts on one node whose [volume](#an-ordinary-cloud-volume) serves a limited number of `--requests` a second.',
  defaults: DEFAULTS,
  tiny: ['--keys 2000 --rate 100 --seconds 1'],
  needs: ['root'],
  play,
};

async function play(run: VolumeRun): Promise<void> {
  const { rate, connections } = run.options;
  const builds = await run.builds();
  const results = [];
  for (const build of builds) results.push(await measureBuild(run, build));
  const titles = {
    unlimited: `${rate} a second without a limit`,
    limited: `${rate} a second`,
    saturated: `${connections} connections`,
  };
  for (const row of ['unlimited', 'limited', 'saturated'] as const) {
    const samples = results.map((result) => [result[row]]);
    run.record(`PutItem, ${titles[row]}`, builds, samples);
  }
  const [own] = results;
  if (!own) return;
  const ratio = own.limited['p99 ms'] / own.unlimited['p99 ms'];
  run.targets.atMost('p99 ÷ that without a limit', ratio, P99_RATIO_MAX, '', 1);
  run.targets.atMost(`throttled at ${rate} a second`, own.limited.throttled, 0);
  run.targets.atLeast('puts a second', own.saturated['a second'], run.options.requests);
}

async function measureBuild(run: VolumeRun, build: Build) {
  const { keys, size, requests, rate, connections, seconds } = run.options;
  const directory = join(run.directory, `${build.firstPort}`);
  const image = join(directory, 'image');
  mkdirSync(directory);
  makeImage(image, ROOM.bytes + ROOM.perByte * keys * size);
  const device = await new ModelledVolume(directory).mount(image);
  const cluster = await new Cluster(build, device.directory, 1).start();
  const { client, ports, pids } = cluster;
  const value = randomBytes(size).toString('base64').slice(0, size);
  // A put that leaves its item as it is would never reach the engine.
  let version = 0;
  const itemAt = (number: number) =>
    `{"pk":{"S":"${number}"},"n":{"N":"${++version}"},"v":{"S":"${value}"}}`;
  await cluster.alter('CreateTable', TABLE, {
    BillingMode: 'PAY_PER_REQUEST',
    KeySchema: [{ AttributeName: 'pk', KeyType: 'HASH' }],
    AttributeDefinitions: [{ AttributeName: 'pk', AttributeType: 'S' }],
  });
  await client.fill(TABLE, keys, 8, itemAt);

  const failures: string[] = [];
  async function measure(load: (put: (dueAt: number) => Promise<void>) => Promise<unknown>) {
    const latencies: number[] = [];
    const [before, began] = [device.served, performance.now()];
    let [throttled, memory] = [0, 0];
    const sampler = setInterval(() => {
      memory = Math.max(memory, anonymousMib(pids[0] ?? 0));
    }, 100);
    await load(async (dueAt) => {
      const body = `{"TableName":"${TABLE}","Item":${itemAt(randomInt(keys))}}`;
      const { kind } = await client.attempt(ports[0] ?? 0, 'PutItem', body);
      if (kind === OK) latencies.push(performance.now() - dueAt);
      else if (kind === THROTTLED) throttled++;
      else failures.push(kind);
    });
    clearInterval(sampler);
    const [after, puts] = [device.served, latencies.length];
    return {
      'a second': (1000 * puts) / (performance.now() - began),
      'p50 ms': percentile(latencies, 0.5),
      'p99 ms': percentile(latencies, 0.99),
      throttled,
      'writes a put': (after.writes - before.writes) / puts,
      'reads a put': (after.reads - before.reads) / puts,
      'KB a put': (after.writtenBytes - before.writtenBytes) / puts / 1000,
      MiB: memory,
    };
  }
  const steady = (length: number) =>
    measure(async (put) => {
      const load = new Paced((_, dueAt) => put(dueAt), rate);
      await sleep(1000 * length);
      await load.stop();
    });

  // The flushes of the filling end meanwhile.
  await steady(seconds / 4);
  const unlimited = await steady(seconds);
  device.limit(requests);
  const limited = await steady(seconds);
  const saturated = await measure((put) =>
    closedLoop(connections, 1000 * seconds, () => put(performance.now()).then(() => 1)),
  );
  await cluster.kill(...cluster.nodes);
  for (const kind of new Set(failures)) console.log(`a put has failed: ${kind}`);
  run.checks.equal(`${build.name}: puts that failed`, failures.length, 0);
  return { unlimited, limited, saturated };
}
