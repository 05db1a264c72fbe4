/**
 * `npm run bench -- scaling` measures how many requests a cluster serves with 3 to 96 nodes, as a part of linear growth from
 * the first size. The figures are **simulated**: the nodes run the product's code in virtual time, on hosts with one core each.
 * `scaling/host.ts` has the model of a host, its calibration and what it leaves out.
 *
 * Each size is a new cluster with one table, which has the shards that CreateTable gives it. Every node has the same number of clients, which
 * ask for random keys without a pause. The default of 86 is that of `npm run bench` with 256 connections to three nodes, the load at which
 * the costs were measured. More clients make batches larger and responses later, so rates must be read together with their latencies.
 *
 * A second of 96 nodes would take minutes to simulate, so a measurement covers only some tens of milliseconds. It shows the steady path of
 * requests, and no splits, moves, compactions or failures.
 *
 *     --nodes 3,12,48,96   the sizes
 *     --work reads,writes  some of consistent `reads`, `eventual` reads and `writes`; by default all
 *     --clients 86         for each node; may be a list
 *     --requests 3         the requests of each client during a measurement, on average
 *     --frame 17           the microseconds of a frame; may be a list
 *     --joined             three nodes form the cluster and the others join it, which places the replicas less regularly
 */

import { counts, someOf } from './harness/options.ts';
import { Run } from './harness/run.ts';
import { row } from './harness/tables.ts';
import { SimulatedCluster, WORKS } from './scaling/cluster.ts';
import { COSTS } from './scaling/host.ts';
import { measure } from './scaling/load.ts';

const [MUST, AIM] = [0.7, 0.9];
const SEED = 1;
const TEXT_COLUMN = 10;

const run = new Run({
  name: 'scaling',
  options: {
    nodes: counts(3, 12, 48, 96),
    work: someOf(WORKS),
    clients: counts(86),
    requests: 3,
    frame: counts(COSTS.frame),
    joined: false,
  },
});
const { options } = run;
const { requests } = options;
const loads = options.work.flatMap((work) =>
  options.clients.flatMap((clients) =>
    options.frame.map((frame) => ({ work, clients, requests, costs: { ...COSTS, frame } })),
  ),
);

const HEAD = ['nodes', 'clients', 'frame µs', 'requests/s', 'of linear', 'p50 ms', 'p99 ms'];
console.log('simulated; "µs" and "frames" are those of one request, over all nodes');
row(['work'], [...HEAD, 'µs', 'frames', 'busy least'], TEXT_COLUMN);
/** For each load, the rate of one node at the first size. */
const first: number[] = [];
let least = Number.POSITIVE_INFINITY;
for (const nodes of options.nodes) {
  const cluster = new SimulatedCluster(nodes, options.joined ? Math.min(3, nodes) : nodes, SEED);
  await cluster.start();
  for (const [i, load] of loads.entries()) {
    const { perSecond, p50Ms, p99Ms, costUs, frames, busyLeast } = await measure(cluster, load);
    const part = perSecond / nodes / (first[i] ?? perSecond / nodes);
    first[i] ??= perSecond / nodes;
    least = Math.min(least, part);
    const setting = [nodes, load.clients, load.costs.frame];
    const rates = [perSecond.toFixed(0), part.toFixed(2), p50Ms.toFixed(1), p99Ms.toFixed(1)];
    const reasons = [costUs.toFixed(0), frames.toFixed(2), busyLeast.toFixed(2)];
    row([load.work], [...setting, ...rates, ...reasons], TEXT_COLUMN);
  }
}
for (const wanted of [MUST, AIM]) {
  console.log(`at least ${wanted} of linear: ${least >= wanted ? 'holds' : 'MISSED'}`);
}
await run.finish(least >= MUST);
