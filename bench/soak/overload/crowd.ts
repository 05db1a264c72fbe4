/** The loads and health checks that the rows of `overload` share. */

import { execFileSync } from 'node:child_process';
import { availableParallelism } from 'node:os';
import { type Options as OptionsOf, someOf } from '../../harness/options.ts';
import type { Verdicts } from '../../harness/verdicts.ts';
import { Client } from '../../load/client.ts';
import type { Cluster } from '../../systems/cluster.ts';
import { NODES } from '../../systems/flotilla.ts';
import type { Demand, Work } from '../load/load.ts';
import type { LoadProcess } from '../load/load-process.ts';
import { OPEN_BATCH } from '../load/loader.ts';
import { notRetryable, type Summary } from '../load/summary.ts';
import { STAGE } from '../options.ts';
import type { Stage } from '../stage.ts';

/** The targets for the served requests. */
const KEPT_PERCENT = 90;
const SDK_KEPT_PERCENT = 80;

/** Requests in progress that keep three nodes busy, and are too few to be refused. */
const PEAK_REQUESTS = 1536;
const PEAK_BATCHES = 192;
const PEAK_BYTES = 8 * 400_000;
/** A crowd has room for many more requests than the nodes let wait, so that it can keep sending. */
const CROWD_REQUESTS = 96_000;
/** Each connection gets a request within this time, before a node closes it as unused. */
const UNUSED_SECONDS = 6;
const UNLIMITED = 1e7;
const PROBE_EVERY_MS = 250;
const PROBE_MS_MAX = 5_000;

export const DEFAULTS = {
  ...STAGE,
  rows: someOf(['large-items', 'crowd', 'storm'], ['crowd']),
  work: someOf(['put', 'get', 'batch', 'batchGet'], ['put', 'get']),
  sdk: false,
  depth: 16,
  crowd: 12_000,
  nodes: 3,
  'warm-up': 10,
};
export type Options = OptionsOf<typeof DEFAULTS>;

/** The unanswered requests of one connection. SDKs have one. */
export function depthOf({ sdk, depth }: Options): number {
  return sdk ? 1 : depth;
}

/** Gives all nodes one core and the generators another, so that more load takes no processor time from the nodes. Shares do that, too. */
export function separateCores({ cluster, loader, options }: Stage, ...others: LoadProcess[]): void {
  if (options['node-share']) return;
  if (availableParallelism() < 2) throw new Error('the load generator needs a core of its own');
  const pin = (core: number, pid: number) => execFileSync('taskset', ['-acp', `${core}`, `${pid}`]);
  for (const node of cluster.nodes) pin(0, cluster.pidOf(node));
  for (const { pid } of [process, loader, ...others]) pin(1, pid);
}

/** Clients that send at a rate, without regard to the responses. */
export function crowdOf(options: Options, perSecond: number): Demand {
  const [depth, crowd] = [depthOf(options), options.crowd];
  const usable = (perSecond * UNUSED_SECONDS) / Math.min(depth, OPEN_BATCH);
  const connections = Math.ceil(Math.min(crowd, CROWD_REQUESTS / depth, usable));
  return { connections, perSecond };
}

export function peakRequestsOf(work: Work): number {
  return work === 'batch' || work === 'batchGet' ? PEAK_BATCHES : PEAK_REQUESTS;
}

/** Fewer clients of the same kind, which send as fast as they are served. */
export function peakOf(options: Options, work: Work): Demand {
  const { size, nodes } = options;
  const requests = Math.min((peakRequestsOf(work) * nodes) / NODES.length, PEAK_BYTES / size);
  return { connections: Math.ceil(requests / depthOf(options)), perSecond: UNLIMITED };
}

/** The requests a second that have really reached the nodes, as their responses show. */
export function offeredOf({ successes, failures, seconds }: Summary): number {
  const answers = Object.entries(failures).filter(([why]) => /^\d{3} /.test(why));
  return answers.reduce((sum, [, count]) => sum + count, successes) / seconds;
}

/** Gives the verdicts on the requests that were served in an overload, against the peaks before and after it. */
export function judgeServed(
  { targets, options: { sdk } }: Stage<Options>,
  work: string,
  { before, during, after }: Record<'before' | 'during' | 'after', Summary>,
): void {
  const kept = Math.floor((200 * during.perSecond) / (before.perSecond + after.perSecond));
  targets.atLeast(
    `${work}: served, of the mean of both peaks`,
    kept,
    sdk ? SDK_KEPT_PERCENT : KEPT_PERCENT,
    '%',
  );
  targets.atMost(`${work}: errors that are not to retry`, notRetryable(during.failures), 0);
}

/** Asks the nodes in turn for /readyz on new connections, until the returned function gives the verdicts. */
export async function watchHealth(cluster: Cluster): Promise<(targets: Verdicts) => Promise<void>> {
  const terms = await cluster.terms();
  const probes: Promise<number>[] = [];
  const { ports } = cluster;
  const timer = setInterval(
    () => probes.push(probe(cluster, ports[probes.length % ports.length] ?? 0)),
    PROBE_EVERY_MS,
  );
  return async (targets) => {
    clearInterval(timer);
    const times = (await Promise.all(probes)).sort((a, b) => a - b);
    console.log(`${times.length} health checks, median ${times[times.length >> 1]?.toFixed(0)} ms`);
    targets.atMost(
      'the slowest /readyz on a new connection',
      Math.max(...times),
      PROBE_MS_MAX,
      'ms',
    );
    targets.atMost('elections', (await cluster.terms()) - terms, 0);
  };
}

/** Milliseconds until a node says that it is ready. Infinite if it does not. */
function probe({ access }: Cluster, port: number): Promise<number> {
  const began = performance.now();
  const client = new Client([], access);
  return client
    .admin(port, '/readyz')
    .then(
      () => performance.now() - began,
      () => Number.POSITIVE_INFINITY,
    )
    .finally(() => client.close());
}
