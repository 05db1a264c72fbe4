import { forEach } from '../../../src/tools/client/index.ts';
import { createTables } from '../../../src/tools/tables/index.ts';
import { compareReplicas } from '../../../src/tools/transfer/index.ts';
import { IP } from '../../harness/needs.ts';
import type { Options as OptionsOf } from '../../harness/options.ts';
import { sleep } from '../../harness/proc.ts';
import { percentile } from '../../harness/ratios.ts';
import type { RunOf, Scenario } from '../../harness/scenario.ts';
import { makeDirectory } from '../../harness/settings.ts';
import { definitionOf } from '../../systems/definitions.ts';
import type { Pace } from '../load/load.ts';
import { LoadProcess, type LoadRun } from '../load/load-process.ts';
import { enterNetwork, type Network, type Site } from '../network.ts';
import { LOAD } from '../options.ts';
import { progress, progressOf } from '../stage.ts';
import { Pair, TABLE } from './pair.ts';
import { Region } from './region.ts';
import { Relay } from './relay.ts';
import { addReplicas, regionArguments } from './replicas.ts';

const DELAY_MS = 50;
const LAG_P99_MS_MAX = 1_000;
const WARM_UP_MS = 3_000;
/** The regions' ports differ by so much, since the relay has them all. */
const WEST_PORTS = 10;
const SMALL_JOURNAL = ['--stream-size', '4'];
/** Several times what such a journal holds. */
const FLOOD = { writes: 120, bytes: 100_000 };
const DOOMED = Array.from({ length: 200 }, (_, i) => `doomed-${i}`);
const TIMEOUT_MS = 120_000;

const DEFAULTS = { ...LOAD, seconds: 30, nodes: 3 };
type Options = OptionsOf<typeof DEFAULTS>;

export const regions: Scenario<typeof DEFAULTS> = {
  about:
    '[Two clusters](#global-tables) put the same items through a relay with a delay. Then every node is killed, and items are deleted during a cut that outlasts the journals. At rest the replicas must agree, without a deleted item. The p99 of the lag should be at most 1 s.',
  defaults: DEFAULTS,
  tiny: ['--items 200 --seconds 1 --connections 4 --share 0.2'],
  needs: ['root', IP],
  play,
};

async function play({ options, checks, targets }: RunOf<typeof DEFAULTS>): Promise<void> {
  const network = await enterNetwork(2, (namespaces) => {
    namespaces.cut(1, 2, true);
    namespaces.cut(2, 1, true);
  });
  const relay = new Relay(DELAY_MS);
  const pair = await startPair(network, relay, options);
  const apis = new Map(pair.regions.map(({ name, api }) => [name, api]));
  const input = definitionOf(TABLE);
  const items = DOOMED.map((key) => ({ pk: { S: key } }));
  await createTables(
    [pair.at(0).api],
    [{ name: TABLE, input, timeToLive: undefined, items }],
    progress,
  );
  await addReplicas(TABLE, apis);
  checks.equal('items to be deleted, in both regions', await pair.count(DOOMED), 2 * DOOMED.length);

  const load = loadOn(pair, options);
  const perSecond = options.share * (await capacityOf(pair, load, options.seconds));
  const runs = await load({ kind: 'paced', perSecond: perSecond / 2 });
  await sleep(WARM_UP_MS);
  const [before, began] = [successesOf(runs), performance.now()];
  const lags = await pair.lags(options.seconds);
  const served = (1000 * (successesOf(runs) - before)) / (performance.now() - began);
  const [p50, p99] = [percentile(lags, 0.5), percentile(lags, 0.99)];
  console.log(
    `lag of ${lags.length} probes at ${served.toFixed(0)} writes/s: p50 ${p50.toFixed(0)} ms, p99 ${p99.toFixed(0)} ms`,
  );
  targets.atLeast(
    'load that was served meanwhile',
    Math.round((100 * served) / perSecond),
    90,
    '%',
  );
  targets.atMost('p99 of the lag', p99, LAG_P99_MS_MAX, 'ms');

  const endContest = pair.contest();
  await disturb(pair, relay, runs);
  console.log(`${await endContest()} puts and deletions of contested keys`);
  await pair.drain();
  const { items: counts, different } = await compareReplicas(TABLE, apis, TIMEOUT_MS);
  console.log(`items: ${JSON.stringify(counts)}`);
  checks.equal(
    'regions whose journal has lost changes',
    pair.regions.filter(({ gaps }) => gaps > 0).length,
    2,
  );
  checks.equal('items in which the replicas differ', different, 0);
  checks.equal('deleted items that are there', await pair.count(DOOMED), 0);
}

async function startPair({ hub, sites }: Network, relay: Relay, options: Options): Promise<Pair> {
  const directory = makeDirectory(options.data);
  const pair = new Pair([
    new Region('east', sites[0] as Site, directory, options),
    new Region('west', sites[1] as Site, directory, {
      ...options,
      port: options.port + WEST_PORTS,
    }),
  ]);
  for (const [i, region] of pair.regions.entries()) {
    const { name, site, ports } = pair.at(i + 1);
    for (const port of ports) await relay.forward(hub.address, site.address, port);
    region.nodeArguments = regionArguments(
      directory,
      region.name,
      name,
      ports.map((port) => `http://${hub.address}:${port}`),
    );
  }
  await Promise.all(
    pair.regions.flatMap((region) => region.nodes.map((node) => region.start(node))),
  );
  return pair;
}

type StartLoad = (pace: Pace) => Promise<readonly LoadRun[]>;

/** Each region has a load generator, and both put the same keys. */
function loadOn(
  { regions: both }: Pair,
  { items, size: valueBytes, connections }: Options,
): StartLoad {
  const loaders = both.map(
    (region) => [region, new LoadProcess(`load on ${region.name}`)] as const,
  );
  const common = {
    table: TABLE,
    connections,
    valueBytes,
    work: 'put',
    keys: { order: 'random', first: 0, count: items },
  } as const;
  return (pace) =>
    Promise.all(
      loaders.map(([{ name, site, ports }, loader]) =>
        loader.run({ ...common, host: site.address, ports, pace }, (second) =>
          progressOf(name, second),
        ),
      ),
    );
}

/** The writes a second that both regions together take and replicate. The time in which the backlog arrives counts, too. */
async function capacityOf(pair: Pair, load: StartLoad, seconds: number): Promise<number> {
  const round = async (ms: number) => {
    const runs = await load({ kind: 'full' });
    const began = performance.now();
    await sleep(ms);
    await Promise.all(runs.map((run) => run.stop()));
    await pair.drain();
    return (1000 * successesOf(runs)) / (performance.now() - began);
  };
  await round(WARM_UP_MS);
  const capacity = await round(1000 * seconds);
  console.log(`capacity of the pair: ${capacity.toFixed(0)} writes/s`);
  return capacity;
}

function successesOf(runs: readonly LoadRun[]): number {
  return runs.flatMap(({ seconds }) => seconds).reduce((sum, { successes }) => sum + successes, 0);
}

/** Kills each node, deletes items during a cut that the journals do not outlast, and kills nodes while the regions catch up. Ends the load. */
async function disturb(pair: Pair, relay: Relay, runs: readonly LoadRun[]): Promise<void> {
  progress('phase: every node is killed, and returns with a small journal');
  for (const region of pair.regions) {
    region.nodeArguments = [...region.nodeArguments, ...SMALL_JOURNAL];
    for (const node of region.nodes) await region.crash(node);
  }
  progress('phase: the cut');
  relay.cut();
  // The other region writes each of these keys first, so that an older version is on its way when the cut ends.
  await forEach(DOOMED, 8, async (key, i) => {
    await pair.put(pair.at(i + 1), key);
    await sleep(DELAY_MS);
    await pair.delete(pair.at(i), key);
  });
  await Promise.all(
    pair.regions.map(async (region) => {
      for (let i = 0; i < FLOOD.writes; i++) await pair.put(region, `flood-${i % 2}`, FLOOD.bytes);
    }),
  );
  await sleep(WARM_UP_MS);
  await pair.at(0).crash(1);
  progress('phase: the regions catch up');
  relay.heal();
  await sleep(WARM_UP_MS);
  await pair.at(1).crash(1);
  await Promise.all(runs.map((run) => run.stop()));
}
