/**
 * `npx tsx bench/scaling.ts` measures how many requests a cluster serves as it grows from 3 to 6 to 9 nodes, as a part of linear growth.
 * The nodes join in the usual way. They run the code of the product, on simulated hosts in virtual time.
 *
 * **The host** has one processor, which is a queue. Everything that a node handles costs a fixed time. Nothing else is handled until that
 * time has passed, and everything that has come in the meantime is then handled together, as in an event loop. The costs, in microseconds
 * of virtual time:
 * - a request of a client, on the node that receives it: {@link REQUEST_US};
 * - an entry of a group's log: {@link ENTRY_US}, on each replica that applies it;
 * - data from another node: {@link KIB_US} for each KiB. All values have the same size, so that a request that is passed on, its response,
 *   and each copy to a follower always cost the same. In addition, each chunk of bytes costs `--chunk` (60), whatever its size.
 *
 * These costs are twenty times those that `npm run bench -- --profile` shows, so that some hundred requests a second are enough to saturate
 * three nodes. Chunks are the exception: on this scale, the kernel needs 400 to send and read one. The number of chunks depends on how
 * much data shares one, which is less with many peers than with two. `--chunk 400` shows the effect. Disks and the network take the same
 * time as in any other world, and no processor time.
 */
import { parseArgs } from 'node:util';
import { utf8 } from '../src/bytes/index.ts';
import type { ClusterMap } from '../src/controller/index.ts';
import { handle } from '../src/dynamodb/index.ts';
import { nodeHost } from '../src/platform/index.ts';
import { ClusterClient, ControllerClient } from '../src/router/index.ts';
import { type Machine, SimRandom, World } from '../src/sim/index.ts';
import { row } from './tables.ts';

const SIZES = [3, 6, 9] as const;
const LARGEST = 9;
const WANTED = 0.9;
const SEED = 1;

const REQUEST_US = 1_000;
const ENTRY_US = 350;
const KIB_US = 700;
const { values: options } = parseArgs({ options: { chunk: { type: 'string', default: '60' } } });
const CHUNK_US = Number(options.chunk);

const TABLE = 'grown';
/** A multiple of every number of groups, so that all groups get equally many shards. */
const SHARDS = 18;
const KEYS = 2_400;
const VALUE = 'x'.repeat(256);
/** The number of clients for each node. It is so high that a node always has requests to serve. */
const CLIENTS_PER_NODE = 24;
const CLIENT_LATENCY_MS = 0.3;
const WARM_UP_MS = 2_000;
const MEASURED_MS = 5_000;
const BALANCED_WITHIN_MS = 300_000;

/** The processor of one machine. */
class Processor {
  /** How long it has worked, in milliseconds. */
  busyMs = 0;
  readonly #world: World;
  readonly #machine: Machine;
  #owedMs = 0;
  #isCharged = false;

  constructor(world: World, machine: Machine) {
    this.#world = world;
    this.#machine = machine;
  }

  /** Charges work that is done at this moment. Other events of the same moment are charged together with it. */
  work(us: number): void {
    this.#owedMs += us / 1000;
    if (this.#isCharged) return;
    this.#isCharged = true;
    this.#world.time.after(0, () => this.#pay());
  }

  #pay(): void {
    const { process } = this.#machine;
    const ms = this.#owedMs;
    this.busyMs += ms;
    this.#owedMs = 0;
    this.#isCharged = false;
    process?.pause();
    this.#world.time.after(ms, () => process?.resume());
  }
}

/** Charges the work of the nodes to their processors. */
class Hosts {
  readonly #world: World;
  readonly #processors = new Map<string, Processor>();
  readonly #applied = new Map<number, number>();

  constructor(world: World) {
    this.#world = world;
    for (const machine of world.machines) {
      this.#processors.set(machine.name, new Processor(world, machine));
    }
    world.network.onArrival = ({ from, to, bytes }) => {
      if (from !== to) this.of(to).work(CHUNK_US + (KIB_US * bytes.length) / 1024);
    };
  }

  /** Must be called for each node that was started. */
  watch({ node, name }: Machine): void {
    if (!node) throw new Error(`${name} does not run`);
    node.watcher = {
      onMessage: () => {},
      onReplica: () => {},
      onApplied: ({ id, state }) => {
        const { appliedIndex } = state;
        const before = this.#applied.get(id) ?? appliedIndex;
        if (appliedIndex > before) this.of(name).work(ENTRY_US * (appliedIndex - before));
        this.#applied.set(id, appliedIndex);
      },
    };
  }

  of(name: string): Processor {
    return this.#processors.get(name) as Processor;
  }

  /** Sends a consistent read from a client to the node. */
  get(node: Machine, key: number): Promise<void> {
    return this.#ask(node, 'GetItem', { Key: { pk: keyOf(key) }, ConsistentRead: true });
  }

  put(node: Machine, key: number): Promise<void> {
    return this.#ask(node, 'PutItem', { Item: { pk: keyOf(key), v: { S: VALUE } } });
  }

  #ask({ name, process, router }: Machine, operation: string, content: object): Promise<void> {
    const target = `DynamoDB_20120810.${operation}`;
    const body = utf8(JSON.stringify({ TableName: TABLE, ...content }));
    return new Promise((resolve, reject) => {
      process?.schedule('io', CLIENT_LATENCY_MS, () => {
        if (!router) throw new Error(`${name} does not run`);
        this.of(name).work(REQUEST_US);
        handle({ target, body }, { database: router, address: name }).then(({ status }) => {
          if (status !== 200) reject(new Error(`${operation} was answered with ${status}`));
          this.#world.time.after(CLIENT_LATENCY_MS, resolve);
        }, reject);
      });
    });
  }
}

function keyOf(key: number) {
  return { S: `key-${key}` };
}

/** Clients that each send one request after the other to one node. Half of the requests are consistent reads, and the others are writes. */
class Clients {
  answered = 0;
  readonly #world: World;
  readonly #hosts: Hosts;
  readonly #random = new SimRandom(SEED, 'clients');
  readonly #running: Promise<unknown>;
  #isStopping = false;

  constructor(world: World, hosts: Hosts, nodes: readonly Machine[]) {
    this.#world = world;
    this.#hosts = hosts;
    const clients = nodes.flatMap((node) => new Array<Machine>(CLIENTS_PER_NODE).fill(node));
    this.#running = Promise.all(clients.map((node) => this.#run(node)));
  }

  async stop(): Promise<void> {
    this.#isStopping = true;
    await this.#world.settle(this.#running);
  }

  async #run(node: Machine): Promise<void> {
    while (!this.#isStopping) {
      const key = this.#random.below(KEYS);
      if (this.#random.once(2)) await this.#hosts.get(node, key);
      else await this.#hosts.put(node, key);
      this.answered++;
    }
  }
}

/** Whether there are as many groups as nodes, and replicas, shards and leaders are spread evenly over the nodes. */
function isBalanced(world: World, nodes: number): boolean {
  const map = world.machines[0]?.node?.map as ClusterMap;
  const groups = map.groups.filter(({ id }) => id > 0);
  if (groups.length !== nodes || map.groups.some(({ changing }) => changing)) return false;
  const shards = map.tables.flatMap((table) => table.shards);
  if (shards.some(({ movingTo, state }) => movingTo !== 0 || state !== 'serving')) return false;
  const isLed = groups.every(({ id, replicas }) => world.leader(id)?.name === replicas[0]?.node);
  const names = map.nodes.map(({ name }) => name);
  return (
    isLed &&
    isEven(groups.map(({ id }) => shards.filter(({ group }) => group === id).length)) &&
    isEven(
      names.map((name) => groups.filter(({ replicas }) => replicas[0]?.node === name).length),
    ) &&
    isEven(
      names.map(
        (name) => map.groups.filter((one) => one.replicas.some(({ node }) => node === name)).length,
      ),
    )
  );
}

function isEven(counts: readonly number[]): boolean {
  return Math.max(...counts) - Math.min(...counts) <= 1;
}

async function makeTable(world: World): Promise<void> {
  const { node, router, process } = world.machines[0] as Machine;
  if (!node || !router || !process) throw new Error('no node runs');
  const controller = new ControllerClient(
    new ClusterClient(node, process.clock, new SimRandom(SEED, 'operator')),
  );
  const spec = {
    name: TABLE,
    partitionKey: { name: 'pk', type: 'S' },
    sortKey: undefined,
    billingMode: 'PAY_PER_REQUEST',
    readCapacity: 0,
    writeCapacity: 0,
    deletionProtection: false,
    tableClass: 'STANDARD',
    tags: [],
  } as const;
  const ids = { uuid: '00000000-0000-4000-8000-000000000000', createdAt: 0 };
  await world.settle(controller.command({ kind: 'create-table', spec, ...ids, shards: SHARDS }));
  await world.until(() => node.map.tables.some(({ status }) => status === 'ACTIVE'));
}

const world = new World({ seed: SEED, host: nodeHost(), nodes: LARGEST, firstNodes: SIZES[0] });
const hosts = new Hosts(world);
await world.start();
await world.until(() => world.isReady);
await makeTable(world);
const [anyNode] = world.machines as [Machine];
for (let key = 0; key < KEYS; key += CLIENTS_PER_NODE) {
  const keys = Array.from({ length: CLIENTS_PER_NODE }, (_, i) => key + i);
  await world.settle(Promise.all(keys.map((one) => hosts.put(anyNode, one))));
}

console.log(
  `one table of ${SHARDS} shards, ${CLIENTS_PER_NODE} clients a node, half of the requests reads`,
);
row(['nodes'], ['groups', 'balanced s', 'requests/s', 'of linear', 'busy least', 'busy most']);
let first = 0;
let holds = true;
for (const size of SIZES) {
  const names = world.machines.slice(0, size).map(({ name }) => name);
  const came = world.time.now;
  const later = names.filter((name) => !world.machine(name).isRunning);
  await world.join(...later);
  await world.until(() => isBalanced(world, size), BALANCED_WITHIN_MS);
  const tookMs = world.time.now - came;
  const nodes = names.map((name) => world.machine(name));
  for (const node of nodes) hosts.watch(node);
  const clients = new Clients(world, hosts, nodes);
  await world.run(WARM_UP_MS);
  const busyBefore = names.map((name) => hosts.of(name).busyMs);
  const before = clients.answered;
  await world.run(MEASURED_MS);
  const perSecond = (1000 * (clients.answered - before)) / MEASURED_MS;
  const busy = names.map((name, i) => (hosts.of(name).busyMs - (busyBefore[i] ?? 0)) / MEASURED_MS);
  await clients.stop();
  first ||= perSecond;
  const part = (perSecond / first) * (SIZES[0] / size);
  holds &&= part >= WANTED;
  row(
    [`${size}`],
    [
      size,
      (tookMs / 1000).toFixed(1),
      perSecond.toFixed(0),
      part.toFixed(2),
      Math.min(...busy).toFixed(2),
      Math.max(...busy).toFixed(2),
    ],
  );
}
console.log(`at least ${WANTED.toFixed(2)} of linear: ${holds ? 'holds' : 'MISSED'}`);
process.exit(holds ? 0 : 1);
