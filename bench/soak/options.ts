import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { LAST_RELEASED, RELEASED } from '../../test/support/released.ts';
import { giveUp } from '../harness/processes.ts';
import type { Work } from './load/load.ts';

const USAGE = `npm run soak -- --hours H, or --seeds N [--from 1] [--minutes 1] [--keep FILE] [--released | --transactions | --regions]
  simulated worlds with all faults, until stopped; the ones that failed are kept; with --released they begin with nodes of the
  released build, which are upgraded; with --transactions most requests are transactions; with --regions each is
  three regions with a global table
npm run soak -- SCENARIO [options]
  catch-up    a node is away while --items 200000 are written, and comes back under load; it gets what it
              lacks --by snapshot, for its peers keep a short log, or --by log, which they have all of
  away        a node is away for --seconds 60 under writes of --size 8192 to --items 100000, and catches up while they go on
  large       each node stores --gigabytes 0.4 of random items of --size 1000; --rows chooses among disk-use, crash, cold-reads,
              cached-key, replace, in-memory and many-groups; --filled DIR keeps the filled directories, so that the next run begins
              with a copy of them; from 2 gigabytes on, the nodes' memory is limited to a quarter of that; --device-reads N
              lets each node read the disk N times a second during cold reads (both need root)
  large-items 8, 32 and 150 clients write items of --size 400000 as fast as they can
  rolling     all nodes are restarted in turn behind HAProxy, under 1000 requests a second that nobody repeats
  sick-node   one of three nodes in network namespaces gets a fault, --times 5 each (needs root). --rows chooses among killed, cut-off,
              one-way, frozen, delay, loss, starved, flapping and disk, to which --etcd subjects etcd instead; in-a-row; and
              saturated, many-groups, distant and sites, which have no fault and take --minutes 10 each.
              --via chooses among the applications direct, client and haproxy
  endurance   a shop uses all features for --minutes 10, on --gigabytes 2 of orders of --size 2000 (needs root). After an upgrade,
              --seed 1 draws events from --rows kill,freeze,slow-link,slow-disk,replace,index,rotate,restore. --rate N calls a
              second replaces a third of the capacity; --filled DIR caches the loaded directories; --out DIR gets the chart and
              the logs; --plant lost-write,leak puts defects into a node, which must fail the run
  transactions  lists and a bank for --minutes 10, while nodes are killed, paused and cut off
  hot-item    16 clients of the AWS SDK send 1000 transactions each, all with one common item
  neighbours  ten noisy tables, each on a fresh cluster beside a quiet table; --memory-limit MIB is passed to the nodes; --rows
              chooses among bulk-load, full-volumes (needs root), hot-counter, failed-puts, stored-responses, move,
              expressions, local-index, no-majority and hot-index
  races       each sequence that tests of applications rely on, such as CreateTable then PutItem or a write then a Query of a global
              index, --times 1000 through one node while other processes keep all cores busy, or with --idle without them
  restart     one node, then all, are killed with --items 1000000 and started again
  expiry      --items 1000000 expire in the same second, beside another table with 1000 requests a second
  backup      --items 200000 of --size 1000 are loaded, backed up, restored, exported and imported
  background  --rows backup,backfill,drain of --items 100000 orders, on idle nodes and beside a load at a --share of the capacity
  idle        three nodes that nobody asks
  steady      full-speed writes for --minutes 10
  overload    twice and ten times the load that the cluster can bear, then a normal one, for each --work put,get (or batch,
              batchGet); a connection has up to --depth 16 requests under way; at most --crowd 12000 connections go to --nodes 3
  storm       9900 clients of one node try again without backing off, for each --work; with --sdk, the clients of these two
              scenarios have one request each, and time out and retry as SDKs do
  bursts      the AWS SDK sends all calls of --rows small,pooled,batches,large at once to one node
  reconnect   2000 clients come back at once after all nodes were restarted
  shard-move  the largest shard, a third of --items 768000 or less, moves to another group under load; --size 4096 makes
              that as much as a shard holds before it splits: 1 GiB
  upgrade     three nodes of --release ${RELEASED[LAST_RELEASED]} are replaced one by one by the present one under a load on
              --items 100000, put back, and replaced for good; then authentication and TLS are switched on
  upgrade-replica  three nodes of --release ac16dfd5 are upgraded under a load on --items 100000; a table then gets a replica
  regions     two clusters of --nodes 3 in network namespaces, 50 ms apart each way, write the same --items 10000: the lag for
              --seconds 30, then kills, and a cut that outlasts the journal (needs root)
  grow        two nodes join, one is drained and removed, one is killed and replaced, under a load on --items 100000
  hosts       of three hosts with two processes each, one is killed just after the formation, and one for --seconds 10, which is
              longer than --replace-after, under 1000 requests a second on --items 1000
  --connections 64  --share 0.5 (of the capacity, for a normal load)  --seconds N (of a phase)
  --size 256 (bytes of a value)  --data DIR  --port 9800  --tree DIR (a built source tree)
  --protected (the nodes have --auth and TLS)  --node-share PERCENT (of a core for each node; needs root)`;

export const SCENARIOS = [
  'catch-up',
  'restart',
  'idle',
  'expiry',
  'backup',
  'background',
  'steady',
  'overload',
  'storm',
  'bursts',
  'reconnect',
  'shard-move',
  'grow',
  'hosts',
  'upgrade',
  'upgrade-replica',
  'regions',
  'away',
  'large',
  'large-items',
  'rolling',
  'transactions',
  'hot-item',
  'neighbours',
  'races',
  'sick-node',
  'endurance',
] as const;
export type Scenario = (typeof SCENARIOS)[number];

/** These scenarios start their nodes by themselves. */
const OWN_NODES: readonly Scenario[] = [
  'transactions',
  'neighbours',
  'regions',
  'sick-node',
  'endurance',
];
/** These have clients or proxies that cannot take the protection of the stage. */
const OWN_CLIENTS: readonly Scenario[] = [
  'upgrade',
  'upgrade-replica',
  'large',
  'rolling',
  'hot-item',
  'races',
];

const ITEMS: Readonly<Record<Scenario, number>> = {
  'catch-up': 200_000,
  restart: 1_000_000,
  idle: 10_000,
  expiry: 1_000_000,
  backup: 200_000,
  background: 100_000,
  steady: 100_000,
  overload: 10_000,
  storm: 10_000,
  bursts: 1,
  reconnect: 10_000,
  'shard-move': 768_000,
  grow: 100_000,
  hosts: 1_000,
  upgrade: 100_000,
  'upgrade-replica': 100_000,
  regions: 10_000,
  away: 100_000,
  large: 1,
  'large-items': 1_000,
  rolling: 10_000,
  transactions: 1,
  'hot-item': 1,
  neighbours: 1,
  races: 1,
  'sick-node': 1,
  endurance: 1,
};

const VALUE_BYTES = 256;
const OTHER_VALUE_BYTES: Partial<Record<Scenario, number>> = {
  away: 8192,
  endurance: 2_000,
  large: 1_000,
  backup: 1_000,
  'large-items': 400_000,
};

/** The length of one phase of a scenario, in seconds: before, during or after the event that it is about. */
const SECONDS: Readonly<Record<Scenario, number>> = {
  'catch-up': 15,
  restart: 60,
  idle: 60,
  expiry: 10,
  backup: 10,
  background: 15,
  steady: 5,
  overload: 10,
  storm: 10,
  bursts: 1,
  reconnect: 10,
  'shard-move': 10,
  grow: 10,
  hosts: 10,
  upgrade: 10,
  'upgrade-replica': 10,
  regions: 30,
  away: 60,
  large: 8,
  'large-items': 12,
  rolling: 3,
  transactions: 1,
  'hot-item': 1,
  neighbours: 1,
  races: 1,
  'sick-node': 1,
  endurance: 30,
};

export interface Options {
  readonly scenario: Scenario;
  readonly items: number;
  /** The size of the items on each node in `large` and `endurance`. */
  readonly gigabytes: number;
  /** The directory in which they keep what they have filled. */
  readonly filled: string | undefined;
  /** The reads a second to which `large` throttles the disk of each node. */
  readonly deviceReads: number | undefined;
  readonly minutes: number;
  readonly connections: number;
  /** The normal load, as a part of the measured capacity. */
  readonly share: number;
  /** The unanswered requests of one connection in an overload. SDKs have one. */
  readonly depth: number;
  /** Whether the clients of an overload time out and retry as SDKs do. */
  readonly isSdk: boolean;
  /** Whether the nodes have `--auth` and TLS. */
  readonly isProtected: boolean;
  /** The part of a core that each node gets, in percent. Undefined means no limit. */
  readonly nodeShare: number | undefined;
  /** The most connections of that crowd. */
  readonly crowd: number;
  readonly works: readonly Work[];
  readonly seconds: number;
  readonly valueBytes: number;
  /** The directory in which the run makes its own. */
  readonly parent: string;
  readonly port: number;
  readonly tree: string;
  /** The revision that the cluster is upgraded from. */
  readonly release: string;
  /** The nodes of each cluster in `regions`, and those that the clients of `overload` connect to. */
  readonly nodes: number;
  /** How a node that was down gets what it lacks. */
  readonly by: 'snapshot' | 'log';
  /** The rows of `neighbours` or `large` to play. Undefined means all. */
  readonly rows: readonly string[] | undefined;
  /** The ways in which its applications reach the cluster. */
  readonly via: readonly string[] | undefined;
  /** The `--memory-limit` of the nodes in `neighbours`. Undefined leaves them their default. */
  readonly memoryLimitMib: number | undefined;
  /** How often `races` plays each sequence, and whether it leaves the cores to the nodes meanwhile. */
  readonly times: number;
  readonly isIdle: boolean;
  /** Whether `sick-node` measures etcd instead. */
  readonly isEtcd: boolean;
  /** The seed from which `endurance` draws its events and calls. */
  readonly seed: number;
  /** Its calls a second. Undefined means a share of the measured capacity. */
  readonly rate: number | undefined;
  /** The directory for its chart and logs. */
  readonly out: string | undefined;
  /** The defects that it plants in a node. */
  readonly plants: readonly string[];
}

/** Reads the command line. Ends the run with one line if it is wrong, and with the usage if that was requested. */
export function readOptions(): Options {
  const { values, positionals } = parse();
  const [name = ''] = positionals;
  const scenario = SCENARIOS.find((known) => known === name);
  if (!scenario || positionals.length > 1) giveUp(`one scenario must be named\n${USAGE}`);
  if (values.protected && [...OWN_NODES, ...OWN_CLIENTS].includes(scenario))
    giveUp(`${scenario} does not take --protected`);
  if (values['node-share'] && OWN_NODES.includes(scenario))
    giveUp(`${scenario} does not take --node-share`);
  return {
    scenario,
    isProtected: values.protected,
    nodeShare: values['node-share'] === undefined ? undefined : positive(values['node-share']),
    items: positive(values.items ?? String(ITEMS[scenario])),
    gigabytes: positive(values.gigabytes ?? (scenario === 'endurance' ? '2' : '0.4')),
    filled: values.filled,
    deviceReads:
      values['device-reads'] === undefined ? undefined : positive(values['device-reads']),
    minutes: positive(values.minutes),
    connections: positive(values.connections),
    depth: values.sdk ? 1 : positive(values.depth),
    crowd: positive(values.crowd),
    isSdk: values.sdk,
    works: values.work.split(',').map(work),
    share: positive(values.share ?? String(scenario === 'endurance' ? 1 / 3 : 0.5)),
    seconds: positive(values.seconds ?? String(SECONDS[scenario])),
    valueBytes: positive(values.size ?? String(OTHER_VALUE_BYTES[scenario] ?? VALUE_BYTES)),
    parent: values.data,
    port: positive(values.port),
    tree: values.tree,
    by: way(values.by),
    release: values.release ?? RELEASED[scenario === 'upgrade-replica' ? 4 : LAST_RELEASED],
    nodes: positive(values.nodes),
    times: positive(values.times ?? (scenario === 'sick-node' ? '5' : '1000')),
    isEtcd: values.etcd,
    seed: positive(values.seed),
    rate: values.rate === undefined ? undefined : positive(values.rate),
    out: values.out,
    plants: values.plant?.split(',') ?? [],
    isIdle: values.idle,
    rows: values.rows?.split(','),
    via: values.via?.split(','),
    memoryLimitMib:
      values['memory-limit'] === undefined ? undefined : positive(values['memory-limit']),
  };
}

function parse() {
  const options = {
    items: { type: 'string' },
    gigabytes: { type: 'string' },
    filled: { type: 'string' },
    'device-reads': { type: 'string' },
    minutes: { type: 'string', default: '10' },
    connections: { type: 'string', default: '64' },
    depth: { type: 'string', default: '16' },
    crowd: { type: 'string', default: '12000' },
    sdk: { type: 'boolean', default: false },
    protected: { type: 'boolean', default: false },
    'node-share': { type: 'string' },
    work: { type: 'string', default: 'put,get' },
    share: { type: 'string' },
    seconds: { type: 'string' },
    size: { type: 'string' },
    data: { type: 'string', default: tmpdir() },
    port: { type: 'string', default: '9800' },
    by: { type: 'string', default: 'snapshot' },
    release: { type: 'string' },
    nodes: { type: 'string', default: '3' },
    tree: { type: 'string', default: join(import.meta.dirname, '..', '..') },
    times: { type: 'string' },
    etcd: { type: 'boolean', default: false },
    idle: { type: 'boolean', default: false },
    rows: { type: 'string' },
    via: { type: 'string' },
    'memory-limit': { type: 'string' },
    seed: { type: 'string', default: '1' },
    rate: { type: 'string' },
    out: { type: 'string' },
    plant: { type: 'string' },
    help: { type: 'boolean' },
  } as const;
  try {
    const parsed = parseArgs({ options, allowPositionals: true });
    if (!parsed.values.help) return parsed;
  } catch (error) {
    giveUp(`${error instanceof Error ? error.message : error}\n${USAGE}`);
  }
  console.log(USAGE);
  process.exit();
}

function work(text: string): Work {
  const known = (['put', 'get', 'batch', 'batchGet'] as const).find((name) => name === text);
  return known ?? giveUp(`--work ${text}: put, get, batch or batchGet`);
}

function way(text: string): Options['by'] {
  return text === 'snapshot' || text === 'log' ? text : giveUp(`--by ${text}: snapshot or log`);
}

function positive(text: string): number {
  const number = Number(text);
  return number > 0 && Number.isFinite(number) ? number : giveUp(`${text} is no positive number`);
}
