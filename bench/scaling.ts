/**
 * `npm run build && npx tsx bench/scaling.ts` measures how many requests a cluster serves with 3 to 96 nodes, as a part of linear growth from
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
import { parseArgs } from 'node:util';
import { row } from './harness/tables.ts';
import { SimulatedCluster, WORKS } from './scaling/cluster.ts';
import { COSTS } from './scaling/host.ts';
import { measure } from './scaling/load.ts';

const [MUST, AIM] = [0.7, 0.9];
const SEED = 1;
const TEXT_COLUMN = 10;

const { values: options } = parseArgs({
  options: {
    nodes: { type: 'string', default: '3,12,48,96' },
    work: { type: 'string', default: WORKS.join(',') },
    clients: { type: 'string', default: '86' },
    requests: { type: 'string', default: '3' },
    frame: { type: 'string', default: `${COSTS.frame}` },
    joined: { type: 'boolean', default: false },
  },
});

function numbersOf(option: 'nodes' | 'clients' | 'requests' | 'frame'): number[] {
  const numbers = options[option].split(',').map(Number);
  if (numbers.every((number) => Number.isInteger(number) && number > 0)) return numbers;
  throw new RangeError(`--${option} takes whole numbers above 0, not ${options[option]}`);
}

const [requests = 0] = numbersOf('requests');
const loads = options.work.split(',').flatMap((name) => {
  const work = WORKS.find((known) => known === name);
  if (!work) throw new RangeError(`--work takes ${WORKS.join(', ')}, not ${name}`);
  return numbersOf('clients').flatMap((clients) =>
    numbersOf('frame').map((frame) => ({ work, clients, requests, costs: { ...COSTS, frame } })),
  );
});

const HEAD = ['nodes', 'clients', 'frame µs', 'requests/s', 'of linear', 'p50 ms', 'p99 ms'];
console.log('simulated; "µs" and "frames" are those of one request, over all nodes');
row(['work'], [...HEAD, 'µs', 'frames', 'busy least'], TEXT_COLUMN);
/** For each load, the rate of one node at the first size. */
const first: number[] = [];
let least = Number.POSITIVE_INFINITY;
for (const nodes of numbersOf('nodes')) {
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
process.exit(least >= MUST ? 0 : 1);
