import { utf8, utf8Text } from '../../src/base/bytes/index.ts';
import { ROUTE_HEADER } from '../../src/base/hints/index.ts';
import type { Node } from '../../src/cluster/node/index.ts';
import { SKEW_MS, timeRefusal } from '../../src/server/auth/time-refusal.ts';
import { callApi } from '../../src/server/http/handlers/api.ts';
import { listNodes } from '../../src/server/http/handlers/nodes.ts';
import {
  errorReply,
  Health,
  type HttpReply,
  type HttpRequest,
} from '../../src/server/http/index.ts';
import type { Discovery, Service } from '../../src/server/http/service.ts';
import { Requests } from '../../src/sim/clients/requests.ts';
import {
  type Machine,
  type SimProcess,
  SimRandom,
  type World,
  type WorldOptions,
} from '../../src/sim/index.ts';
import type { RouterOptions } from '../../src/tools/client/index.ts';
import { addFailover } from '../../src/tools/failover/middleware.ts';
import {
  type SdkOptions,
  type SimulatedRequest,
  type SimulatedResponse,
  SimulatedSdk,
} from './simulated-sdk.ts';
import { createTable, formedWorld, makeWorld } from './world.ts';

// Applications with the real failover client in front of simulated clusters. Their requests reach the server's own handlers for the API
// and for the list of nodes. Of `--auth`, only the check of a signature's time is made.

const TableName = 'Calls';
/** A call that begins this long after a switch of its endpoint must not reach the old cluster (FO2). */
const SWITCH_MS = 1_000;

/** What stands still while an application is suspended: only its process, also the monotonic clock, or all clocks of its machine. */
export const SUSPENSIONS = ['process', 'monotonic clock', 'all clocks'] as const;
export type Suspension = (typeof SUSPENSIONS)[number];

/** A write to an item of its own. An update adds 1. A put writes 1, and somebody else writes 2 as soon as it has taken effect. */
interface Write {
  readonly key: string;
  readonly operation: 'PutItem' | 'UpdateItem';
  /** The clusters in which it may take effect. Only a write around a switch of its endpoint has several. */
  readonly clusters: Set<World>;
  outcome: string | undefined;
  readonly overwritten: Map<World, Promise<unknown>>;
}

export interface ApplicationOptions extends SdkOptions, RouterOptions {
  /** `host:port` of its endpoint, and of further seeds. */
  readonly seeds: readonly string[];
  /** The cluster that it means. The default is the original. */
  readonly cluster?: World;
  /** Replaces this build's failover client. */
  readonly install?: (sdk: SimulatedSdk, seeds: readonly URL[]) => void;
}

export class FailoverWorld {
  readonly world: World;
  readonly random: SimRandom;
  /** The processes behind each `host:port`, of which a random one takes a request. Nothing listens at other addresses. */
  readonly addresses = new Map<string, readonly Machine[]>();
  /** Requests to these addresses get no response. */
  readonly silent = new Set<string>();
  readonly writes = new Map<string, Write>();
  /** Whether the nodes list an own port for each process, which is one above the shared one. */
  hasProcessPorts = false;
  readonly #clusters: World[];
  /** The addresses of load balancers, which use only nodes that are ready. */
  readonly #balancers = new Set<string>();
  /** For each address, the functions that close its connections with requests in flight. */
  readonly #connections = new Map<string, Set<() => void>>();
  readonly #seed: number;
  readonly #options: Partial<WorldOptions>;

  private constructor(world: World, seed: number, options: Partial<WorldOptions>) {
    this.world = world;
    this.random = new SimRandom(seed, 'applications');
    this.#clusters = [world];
    this.#seed = seed;
    this.#options = options;
    this.#publish(world, 8000);
  }

  static async start(seed: number, options: Partial<WorldOptions> = {}): Promise<FailoverWorld> {
    const world = await formedWorld(seed, { groups: 3, ...options });
    await world.until(() =>
      world.machines.every(({ node }) => node?.map.level === world.newestLevel),
    );
    // Other worlds check the replicas after each event, which would double the cost of these.
    world.checks.end();
    await createTable(world, TableName);
    await world.run(2_000);
    return new FailoverWorld(world, seed, options);
  }

  /** Starts a cluster on copies of all disks. It has a network of its own, and is published on port 9000 of the same hosts. */
  async copy(): Promise<World> {
    const region = { time: this.world.time, regions: undefined };
    const copy = makeWorld(this.#seed + 1_000_000, {
      groups: 3,
      ...this.#options,
      region,
    });
    for (const machine of copy.machines) machine.restore(this.world.machine(machine.name).backup());
    copy.checks.end();
    await copy.start();
    await copy.until(() => copy.machines.every(({ node }) => node?.isReady));
    this.#clusters.push(copy);
    this.#publish(copy, 9000);
    return copy;
  }

  /** Starts a cluster with another id and the same table. It is published on port 7000 of the same hosts. */
  async stranger(): Promise<World> {
    const region = { time: this.world.time, regions: undefined };
    const stranger = makeWorld(this.#seed + 2_000_000, { groups: 3, region });
    stranger.checks.end();
    await stranger.start();
    await stranger.until(() => stranger.machines.every(({ node }) => node?.isReady));
    await createTable(stranger, TableName);
    this.#clusters.push(stranger);
    this.#publish(stranger, 7000);
    return stranger;
  }

  /** Lets a load balancer at this address lead to the cluster from now on. It closes its connections. */
  balance(address: string, { machines }: World): void {
    this.#balancers.add(address);
    this.addresses.set(address, machines);
    for (const close of [...(this.#connections.get(address) ?? [])]) close();
  }

  #publish({ machines }: World, port: number): void {
    for (const machine of machines) {
      const mates = machines.filter(({ first }) => first === machine.first);
      this.addresses.set(`${machine.first}:${port}`, mates);
      this.addresses.set(processAddress(machine.name, port + 1), [machine]);
    }
  }

  application(options: ApplicationOptions): Application {
    return new Application(this, options);
  }

  /** Lets a node handle a request that has arrived. `respond` gets the code of an error if the connection fails. */
  serve(request: SimulatedRequest, respond: (response: SimulatedResponse | string) => void): void {
    const address = `${request.hostname}:${request.port}`;
    if (this.silent.has(address)) return;
    const running =
      this.addresses
        .get(address)
        ?.filter(({ api, node }) => api && (node?.isReady || !this.#balancers.has(address))) ?? [];
    if (running.length === 0) {
      respond('ECONNREFUSED');
      return;
    }
    const machine = this.random.pick(running);
    const { process, node, api, fence } = machine;
    if (!process || !node || !api) throw new Error(`${machine.name} serves without a node`);
    const connections = this.#connections.get(address) ?? new Set();
    const end = (response: SimulatedResponse | string) => {
      stopObserving();
      if (connections.delete(close)) respond(response);
    };
    const close = () => end('ECONNRESET');
    this.#connections.set(address, connections.add(close));
    const stopObserving = this.world.time.observe(() => {
      if (!process.isAlive) close();
    });
    const { headers, method, body } = request;
    const source = { address: '', isSecure: false, isFenced: fence?.register() };
    const given = {
      header: (name: string) => headers[name],
      body,
      source,
    } as unknown as HttpRequest;
    const health = new Health(() => node.isReady);
    const service = {
      handle: api,
      discovery: { node: this.hasProcessPorts ? withProcessPorts(node) : node, isPublic: true },
      health,
    } as unknown as Service;
    const reply = ({ status, body: bytes, headers: [name, value] = [] }: HttpReply) => {
      if (status === 200 && body) this.#overwrite(body, machine);
      const date = new Date(process.clock.wall()).toUTCString();
      end({
        statusCode: status,
        headers: { date, ...(name && { [name]: value }) },
        body: bytes,
      });
    };
    process.schedule('io', 0, () => {
      const signedAt = Date.parse(headers['x-amz-date'] ?? '');
      const refusal = timeRefusal(signedAt, SKEW_MS, process.clock.wall());
      if (refusal) reply(errorReply(refusal.error, refusal.message));
      else if (method === 'GET') reply(withSharedPorts(listNodes(given, service)));
      else void Promise.resolve(callApi(given, service)).then(reply);
    });
  }

  #overwrite(body: Uint8Array, machine: Machine): void {
    const write = this.writes.get(JSON.parse(utf8Text(body)).Item?.pk.S);
    const cluster = this.#clusters.find(({ machines }) => machines.includes(machine));
    if (!write || !cluster || write.overwritten.has(cluster)) return;
    const Item = { pk: { S: write.key }, n: { N: '2' } };
    const put = new Requests(cluster).bodyOf('PutItem', { TableName, Item }, this.random);
    write.overwritten.set(cluster, put);
  }

  /** The broken promises, in words. All clusters must be working. */
  async violations(): Promise<string[]> {
    const { world, writes } = this;
    await world.settle(
      Promise.all([...writes.values()].flatMap((one) => [...one.overwritten.values()])),
    );
    const missing = new Set([...writes.values()].filter(({ outcome }) => outcome === 'done'));
    const found: string[] = [];
    for (const cluster of this.#clusters) {
      type Page = { Items: { pk: { S: string }; n: { N: string } }[]; LastEvaluatedKey?: object };
      const values = new Map<string, number>();
      let ExclusiveStartKey: object | undefined;
      do {
        const scan = { TableName, ConsistentRead: true, ExclusiveStartKey };
        const page = await world.settle(
          new Requests(cluster).bodyOf<Page>('Scan', scan, this.random),
        );
        for (const { pk, n } of page.Items) values.set(pk.S, Number(n.N));
        ExclusiveStartKey = page.LastEvaluatedKey;
      } while (ExclusiveStartKey);
      for (const write of writes.values()) {
        const fault = faultOf(write, values.get(write.key), cluster);
        if (fault) found.push(`${fault}: ${write.key}`);
        if (values.has(write.key) && write.clusters.has(cluster)) missing.delete(write);
      }
    }
    return [...found, ...[...missing].map(({ key }) => `an acknowledged write is missing: ${key}`)];
  }
}

/** A host name must not end with a dot and a number. */
export function processAddress(name: string, port = 8001): string {
  return `${name.replace('.', '-')}:${port}`;
}

function withProcessPorts(node: Node): Discovery['node'] {
  const nodes = node.map.nodes.map((one) => ({ ...one, processHttp: processAddress(one.name) }));
  return {
    record: node.record,
    map: { ...node.map, nodes },
    clusterClock: node.clusterClock,
    isFit: (name) => node.isFit(name),
    levelOf: (name) => node.levelOf(name),
    processOf: (name) => node.processOf(name),
  };
}

/** The simulator gives each process of a host an address of its own, such as `n1.2:8000`, where a server has one for all. */
function withSharedPorts(reply: HttpReply): HttpReply {
  return { ...reply, body: utf8(utf8Text(reply.body).replaceAll(/\.\d:8000/g, ':8000')) };
}

function faultOf(write: Write, value: number | undefined, cluster: World): string | undefined {
  if (value === undefined) return undefined;
  if (!write.clusters.has(cluster)) return '[FO2] a write has reached the other cluster';
  if (write.operation === 'UpdateItem')
    return value > 1 ? '[FO1] an update has counted twice' : undefined;
  return write.overwritten.has(cluster) && value !== 2 ? '[FO1] a newer put was undone' : undefined;
}

export class Application {
  /** The address of each attempt of a call. */
  readonly sent: string[] = [];
  /** The number of responses with a routing hint. */
  hints = 0;
  /** The address of each probe. */
  readonly probed: string[] = [];
  /** Called when an attempt is handed to the kernel, after all checks of the client. */
  onSend: ((request: SimulatedRequest) => void) | undefined;
  /** What happens to the response to a write. By default it arrives. */
  fateOf: (request: SimulatedRequest) => 'arrives' | 'reset' | 'lost' = () => 'arrives';
  wallErrorMs = 0;
  readonly #scene: FailoverWorld;
  readonly #process: SimProcess;
  readonly #sdk: SimulatedSdk;
  /** The clusters to which a call may go that begins now. */
  readonly #clusters: World[];
  readonly #pending = new Set<Write>();

  constructor(scene: FailoverWorld, options: ApplicationOptions) {
    const { world, random } = scene;
    const [endpoint, ...seeds] = options.seeds.map((address) => new URL(`http://${address}`));
    this.#scene = scene;
    this.#clusters = [options.cluster ?? world];
    this.#process = world.time.process('application', { wallErrorMs: () => this.wallErrorMs });
    this.#sdk = new SimulatedSdk(this.#process, this.#transmit, endpoint as URL, random, options);
    if (options.install) options.install(this.#sdk, seeds);
    else addFailover(this.#sdk, seeds, this.#sdk.timers, options);
  }

  get isSuspended(): boolean {
    return this.#process.isPaused;
  }

  suspend(kind: Suspension, ms: number): void {
    if (this.isSuspended) return;
    if (kind === 'process') this.#process.pause();
    else this.#process.suspend();
    this.#scene.world.time.after(ms, () => {
      if (kind === 'all clocks') this.wallErrorMs -= ms;
      this.#process.resume();
    });
  }

  /** Tells the checks that its endpoint leads to this cluster from now on. The SDK alone would retry unfinished calls there. */
  expectSwitchTo(cluster: World): void {
    for (const { clusters } of this.#pending) clusters.add(cluster);
    this.#clusters.push(cluster);
    this.#scene.world.time.after(SWITCH_MS, () => this.#clusters.shift());
  }

  call(operation: string, input: object): Promise<unknown> {
    return this.#sdk.call(operation, input);
  }

  /** Makes a call after this time on the application's clock. Resolves with `done` or the name of its error. */
  async write(afterMs = 0): Promise<string> {
    await new Promise<void>((resolve) => this.#process.clock.after(afterMs, resolve));
    const { writes } = this.#scene;
    const key = `call ${writes.size}`;
    const operation = writes.size % 2 === 0 ? 'UpdateItem' : 'PutItem';
    const clusters = new Set(this.#clusters);
    const write: Write = { key, operation, clusters, outcome: undefined, overwritten: new Map() };
    this.#pending.add(write);
    writes.set(key, write);
    const [pk, n] = [{ S: key }, { N: '1' }];
    const input =
      operation === 'PutItem'
        ? { Item: { pk, n } }
        : { Key: { pk }, UpdateExpression: 'ADD n :n', ExpressionAttributeValues: { ':n': n } };
    write.outcome = await this.#sdk.call(operation, { TableName, ...input }).then(
      () => 'done',
      (error: Error & { code?: string }) => error.code ?? error.name,
    );
    this.#pending.delete(write);
    return write.outcome;
  }

  /** Makes calls at an interval, and lets time pass until they have ended. Resolves with their different outcomes. */
  async load(calls: number, intervalMs = 20): Promise<string[]> {
    this.sent.length = 0;
    const outcomes = Array.from({ length: calls }, (_, i) => this.write(i * intervalMs));
    return [...new Set(await this.#scene.world.settle(Promise.all(outcomes), 3_600_000))];
  }

  /** The addresses that have got writes since the last load began. */
  get used(): string[] {
    return [...new Set(this.sent)].sort();
  }

  readonly #transmit = (request: SimulatedRequest, signal: AbortSignal | undefined) =>
    new Promise<SimulatedResponse>((resolve, reject) => {
      const { world, random } = this.#scene;
      const abort = () => reject(Object.assign(new Error('aborted'), { name: 'AbortError' }));
      if (signal?.aborted) return abort();
      signal?.addEventListener('abort', abort);
      const isWrite = request.method === 'POST';
      if (isWrite) this.sent.push(`${request.hostname}:${request.port}`);
      else this.probed.push(`${request.hostname}:${request.port}`);
      if (isWrite) this.onSend?.(request);
      const respond = (response: SimulatedResponse | string) => {
        const fate = isWrite ? this.fateOf(request) : 'arrives';
        if (fate === 'lost') return;
        if (Object(response).headers?.[ROUTE_HEADER]) this.hints++;
        const received = fate === 'reset' ? 'ECONNRESET' : response;
        this.#process.schedule('io', random.between(0.2, 1), () => {
          if (typeof received !== 'string') resolve(received);
          else reject(Object.assign(new Error(received), { code: received }));
        });
      };
      // The request leaves when the process runs, which may be after a suspension.
      this.#process.schedule('timer', 0, () =>
        world.time.after(random.between(0.2, 1), () => this.#scene.serve(request, respond)),
      );
    });
}
