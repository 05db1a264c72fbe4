import type { ClusterStatus } from '../../src/cluster/node/index.ts';
import { sleep } from '../harness/proc.ts';
import type { Scenario } from '../harness/scenario.ts';
import { OK } from '../load/client.ts';
import { keysIn } from '../load/keys.ts';
import { type ClusterNode, poll } from '../systems/cluster.ts';
import { between, countOf } from './load/summary.ts';
import { STAGE } from './options.ts';
import { onStage, printPhase, printPhaseHeader, progress, type Stage, secondsOf } from './stage.ts';

const WRITERS = 8;
const WARM_UP_SECONDS = 2;
const MIB = 2 ** 20;
const POLL_MS = 50;
/** The longest acceptable pause. Clients repeat a request by themselves for some seconds, so that they do not notice it. */
const PAUSE_MS_MAX = 500;

type ShardStatus = ClusterStatus['tables'][number]['shards'][number];

export const shardMove: Scenario<typeof STAGE> = {
  about:
    'The largest shard moves to another group under load. No request may fail, and writes to the shard should pause for at most 500 ms. With `--size 4096`, it has the 1 GiB at which a shard splits.',
  defaults: { ...STAGE, items: 768_000 },
  tiny: ['--items 500 --seconds 1 --connections 4'],
  play: onStage(perform),
};

async function perform(stage: Stage): Promise<void> {
  const { cluster, options, checks, targets } = stage;
  const count = await stage.fill(0, options.items);
  const random = { order: 'random', first: 0, count } as const;
  const capacity = await stage.capacityOf(stage.load('mix', random, { kind: 'full' }));
  const pace = { kind: 'paced', perSecond: options.share * capacity } as const;
  const load = await stage.play('load', stage.load('mix', random, pace), WARM_UP_SECONDS);
  await secondsOf(load, WARM_UP_SECONDS + options.seconds);

  const shard = await largest(stage);
  const to = (shard.group % cluster.nodes.length) + 1;
  const writers = new Writers(stage, shard);
  const from = load.seconds.length;
  const move = ['shards', 'move', `${shard.id}`, '--to', `${to}`];
  const began = performance.now();
  progress(await cluster.runCommand(cluster.nodes[0] as ClusterNode, ...move));
  const hasMoved = async () =>
    (await shardsOf(stage)).some(({ id, group }) => id === shard.id && group === to);
  await poll('the shard has moved', hasMoved, POLL_MS);
  const seconds = (performance.now() - began) / 1000;
  const until = load.seconds.length;
  await secondsOf(load, until + options.seconds);
  await writers.stop();
  await load.stop();

  const during = between(load, from, until);
  printPhaseHeader();
  printPhase('before', between(load, WARM_UP_SECONDS, from));
  printPhase('while the shard moves', during);
  printPhase('after', between(load, until));
  const mib = shard.bytes / MIB;
  console.log(
    `\n${mib.toFixed(0)} MiB (${shard.items} items) moved in ${seconds.toFixed(1)} s: ${(mib / seconds).toFixed(1)} MiB/s`,
  );
  targets.atMost('longest time without a write to the shard', writers.gapMs, PAUSE_MS_MAX, 'ms');
  checks.atMost('writes to the shard that failed', writers.failures, 0);
  checks.atMost('answers of the load that failed', countOf(during.failures), 0);
}

/** Finds the largest shard. First it waits until no shard moves or splits by itself, as happens after many writes. */
async function largest(stage: Stage): Promise<ShardStatus> {
  for (;;) {
    const shards = await shardsOf(stage);
    if (shards.every(({ movingTo, becomes }) => movingTo === 0 && becomes === '')) {
      return shards.reduce((a, b) => (b.bytes > a.bytes ? b : a));
    }
    await sleep(POLL_MS);
  }
}

async function shardsOf({ cluster }: Stage): Promise<ShardStatus[]> {
  const { tables } = await cluster.status();
  return tables.flatMap(({ shards }) => shards);
}

/** Clients that write to one shard. Each sends its next write as soon as the last one is answered. */
class Writers {
  /** The longest time in which no client got a response, in milliseconds. */
  gapMs = 0;
  failures = 0;
  #lastAt = performance.now();
  #stopped = false;
  readonly #running: Promise<unknown>;

  constructor(stage: Stage, shard: ShardStatus) {
    const { cluster, table } = stage;
    const keys = keysIn(shard, WRITERS);
    this.#running = Promise.all(
      keys.map(async (key, i) => {
        const port = cluster.ports[i % cluster.ports.length] as number;
        while (!this.#stopped) {
          const item = { pk: { S: key }, v: { S: 'x'.repeat(stage.options.size) } };
          const { kind } = await cluster.client.attempt(port, 'PutItem', {
            TableName: table,
            Item: item,
          });
          if (kind !== OK) this.failures++;
          else this.#answered();
        }
      }),
    );
  }

  async stop(): Promise<void> {
    this.#stopped = true;
    await this.#running;
  }

  #answered(): void {
    const now = performance.now();
    this.gapMs = Math.max(this.gapMs, now - this.#lastAt);
    this.#lastAt = now;
  }
}
