/** A fourth node joins and the third is drained, while clients may overwrite orders at an even rate. */
import { usedBytes } from '../../harness/device.ts';
import { sleep } from '../../harness/proc.ts';
import { percentile } from '../../harness/ratios.ts';
import { patiently } from '../operator.ts';
import { type Scene, TABLE } from './scene.ts';

const POLL_MS = 500;
const RECEIVED = /^flotilla_snapshot_received_bytes_total (\S+)/m;

export const MB_PER_SECOND = 'MB of items a second';
export const COPIED = 'bytes copied for each byte of items';
export const PEERS_GROWTH = "growth of the peers' directories, %";
export const FAILED = 'overwrites that failed';

export async function replace(scene: Scene): Promise<Record<string, number>> {
  const { cluster, operator, replaced } = scene;
  const peers = cluster.nodes.slice(0, 2);
  const shardsOf = async () =>
    (await patiently(() => cluster.status())).tables.flatMap(({ shards }) => shards);
  const received = async () => {
    const texts = await Promise.all(
      cluster.running.map(({ port }) => patiently(() => cluster.client.admin(port, '/metrics'))),
    );
    return sum(texts.map((text) => Number(RECEIVED.exec(text)?.[1])));
  };
  const sizes = () => peers.map(({ directory }) => usedBytes(directory));
  const [shards, receivedBefore, before] = [await shardsOf(), await received(), sizes()];
  let growth = 0;
  const watch = setInterval(() => {
    growth = Math.max(growth, ...sizes().map((size, i) => size / (before[i] ?? size) - 1));
  }, POLL_MS);
  const began = performance.now();
  const work = scene.join().then(() => operator.drain(replaced.name));
  const overwrites = await overwrite(scene, work);
  const seconds = (performance.now() - began) / 1000;
  clearInterval(watch);

  const itemBytes = sum(shards.map(({ bytes }) => bytes));
  // A shard that moves to another group is copied to three nodes.
  const moved = (await shardsOf()).filter(({ id, group }) =>
    shards.some((old) => old.id === id && old.group !== group),
  );
  const copied = (await received()) - receivedBefore + 3 * sum(moved.map(({ bytes }) => bytes));
  return {
    [MB_PER_SECOND]: itemBytes / 1e6 / seconds,
    [COPIED]: copied / itemBytes,
    [PEERS_GROWTH]: 100 * growth,
    ...overwrites,
  };
}

/** Writes orders of the second half unchanged, since the light load revises only the first half. Resolves when `work` has ended. */
async function overwrite(
  { cluster, orders, overwrites }: Scene,
  work: Promise<void>,
): Promise<Record<string, number>> {
  if (overwrites === 0) return work.then(() => ({}));
  const [ended, began] = [work.then(() => true), performance.now()];
  const latencies: Promise<number>[] = [];
  while (
    !(await Promise.race([
      ended,
      sleep(began + (1000 * latencies.length) / overwrites - performance.now()),
    ]))
  ) {
    while (latencies.length < (overwrites * (performance.now() - began)) / 1000) {
      const { json } = orders.at(orders.count - 1 - Math.floor((Math.random() * orders.count) / 2));
      const sent = performance.now();
      const put = cluster.client.send(
        'PutItem',
        `{"TableName":"${TABLE}","Item":${json}}`,
        latencies.length % 2,
      );
      latencies.push(
        put.then(
          () => performance.now() - sent,
          () => Number.POSITIVE_INFINITY,
        ),
      );
    }
  }
  const ms = await Promise.all(latencies);
  return {
    'p50 of the overwrites, ms': percentile(ms, 0.5),
    [FAILED]: ms.filter((one) => !Number.isFinite(one)).length,
  };
}

function sum(values: readonly number[]): number {
  return values.reduce((all, value) => all + value, 0);
}
