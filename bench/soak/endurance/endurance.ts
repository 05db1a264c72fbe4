import { mkdtempSync, writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { releasedTree } from '../../../test/support/released.ts';
import { IP, PYTHON } from '../../harness/needs.ts';
import { atEnd, stop } from '../../harness/processes.ts';
import type { RunOf, Scenario } from '../../harness/scenario.ts';
import { makeDirectory } from '../../harness/settings.ts';
import { enterNetwork } from '../network.ts';
import { Capacity, meanShare } from './capacity.ts';
import { chartOf } from './chart.ts';
import { Deployment, HOSTS } from './deployment.ts';
import { playEvents } from './events.ts';
import {
  judgeCalls,
  judgeFiles,
  judgeLevelling,
  judgeLimits,
  judgeOracles,
  judgeShare,
} from './judge.ts';
import { diskMib, Monitor } from './monitor.ts';
import { upgrade } from './operations.ts';
import { DEFAULTS } from './options.ts';
import { Output } from './output.ts';
import { CAPACITY, type Mark, type Sample } from './samples.ts';
import type { Scene } from './scene.ts';
import { cacheOf, setUp } from './setup.ts';
import { Shop } from './shop/shop.ts';
import { catalogOf } from './shop/tables.ts';
import { Traffic } from './traffic.ts';
import { startTrigger } from './trigger.ts';
import { verify } from './verify.ts';
import { Violations } from './violations.ts';

const MINUTES_PER_EVENT_MAX = 5;

export const endurance: Scenario<typeof DEFAULTS> = {
  about:
    'A shop uses [all features](#endurance) through an upgrade, faults and routine operations. Nothing may be lost. Resources should level off, 99.99 % of the calls should succeed, and 99.9 % within a second.',
  defaults: DEFAULTS,
  tiny: ['--minutes 0.5 --gigabytes 0.001 --rate 30 --rows index'],
  needs: ['root', IP, PYTHON],
  play: perform,
};

async function perform(run: RunOf<typeof DEFAULTS>): Promise<void> {
  const { options, checks, targets } = run;
  const plants = options.plant.map((name) => join(import.meta.dirname, 'plants', `${name}.mjs`));
  const released = releasedTree(options.release);
  const network = await enterNetwork(HOSTS.length);
  const parent = resolve(options.data);
  const output = new Output(options.out || mkdtempSync(join(parent, 'flotilla-endurance-')));
  console.log(`seed ${options.seed}; chart and logs: ${output.directory}`);

  const catalog = catalogOf(options.gigabytes, options.size);
  const cache = cacheOf(options, catalog);
  const deployment = new Deployment(network, makeDirectory(parent), released, output);
  const { main } = deployment;
  await setUp(deployment, catalog, cache, output);
  main.first.preloads = plants;
  const archiveMibBefore = await diskMib(main.path('store/archives'));

  const violations = new Violations((line) => output.say(line));
  const shop = new Shop(deployment, catalog, options.seed, violations);
  const scene = { deployment, shop, violations, output };
  const trigger = await startTrigger(main, options.tree, shop.orders.deliveries, output);
  const traffic = new Traffic(shop, output);
  await traffic.warmUp();
  const monitor = new Monitor(scene, traffic, trigger.pid, cache);
  // A run that ends early leaves its chart, too.
  let summary = 'The run ended early.';
  atEnd(() =>
    writeFileSync(
      join(output.directory, 'endurance.svg'),
      chartOf(monitor.samples, monitor.marks, summary),
    ),
  );

  summary = await play(scene, traffic, monitor, run);
  await monitor.drain();
  await monitor.stop();
  await judgeFiles(targets, scene, monitor, archiveMibBefore, options.size);
  await verify(scene);
  judgeOracles(checks, scene);
  await stop(trigger);
  await deployment.stop();
  await output.flush();
  console.log(summary);
}

/** Plays the upgrade and then the other events under load, and returns a summary of the calls. */
async function play(
  scene: Scene,
  traffic: Traffic,
  monitor: Monitor,
  run: RunOf<typeof DEFAULTS>,
): Promise<string> {
  const { options, targets } = run;
  const { connections, seconds, share, rows, seed, minutes } = options;
  const capacity = new Capacity(traffic, monitor, connections, seconds);
  const isFollowing = options.rate === 0;
  const rateOf = async (isCold: boolean) =>
    options.rate || share * (await capacity.measure(isCold));
  // Each of the two builds gets a share of its own capacity.
  const upgrading = await traffic.during(await rateOf(true), () =>
    monitor.mark('upgrade', () => upgrade(scene, options.tree)),
  );
  const firstRate = await rateOf(true);
  const [first, marksBefore] = [monitor.samples.length, monitor.marks.length];
  const calls = await traffic.during(firstRate, (pause) => {
    const measure = isFollowing ? () => pause(() => rateOf(false)) : undefined;
    return scene.violations.attempt('events', () =>
      playEvents(scene, monitor, rows, seed, 60_000 * minutes, measure),
    );
  });
  const [all, marks] = [monitor.samples.slice(first), monitor.marks.slice(marksBefore)];
  const pauses = marks.filter(({ name }) => name === CAPACITY);
  const samples = all.filter((one) => !pauses.some((mark) => isDuring(one, mark)));
  let load = `${firstRate.toFixed(0)} calls a second`;
  if (isFollowing) {
    // The last stretch needs a measurement after it, too.
    await capacity.measure(false);
    const { stretches } = capacity;
    const rates = stretches.map((one) => Math.round(one.calls / one.seconds));
    load = `${Math.min(...rates)} to ${Math.max(...rates)} calls a second, ${(100 * meanShare(stretches)).toFixed(0)} % of the capacity`;
    judgeShare(targets, stretches, share);
  }
  const events = marks.length - pauses.length;
  targets.atLeast('events', events, Math.floor(minutes / MINUTES_PER_EVENT_MAX), '');
  judgeCalls(targets, upgrading, calls);
  judgeLevelling(run, samples);
  judgeLimits(targets, all);
  const delayMs = Math.max(...samples.map(({ driverDelayMs }) => driverDelayMs));
  console.log(`longest delay of the shop's own event loop: ${delayMs.toFixed(0)} ms`);
  const latencies = [50, 99, 99.9].map(
    (p) => `p${p} ${calls.latency.percentileMs(p / 100).toFixed(0)} ms`,
  );
  return `${options.gigabytes} GB, ${load}. After the upgrade, ${calls.failed} of ${calls.latency.total} calls failed; ${latencies.join(', ')}.`;
}

function isDuring({ seconds }: Sample, { from, to = Number.POSITIVE_INFINITY }: Mark): boolean {
  return seconds > from && seconds <= to;
}
