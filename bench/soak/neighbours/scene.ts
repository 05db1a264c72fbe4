import { sleep } from '../../harness/proc.ts';
import { percentile } from '../../harness/ratios.ts';
import { Judges } from '../../harness/verdicts.ts';
import { OK, type Outcome, THROTTLED } from '../../load/client.ts';
import { keysIn } from '../../load/keys.ts';
import type { Cluster } from '../../systems/cluster.ts';
import { type Group, Nodes, type Shard } from './nodes.ts';
import { QuietTable } from './quiet-table.ts';
import { NOISY, type TableShape, tableOf } from './requests.ts';
import { Tally } from './tally.ts';

const QUIET = 'quiet';
const QUIET_KEYS_PER_SHARD = 8;
const QUIET_P99_MS = 500;
/** The quiet table is served for some time before the noise begins, and for long enough in all to have a p99. */
const QUIET_LEAD_MS = 1000;
const QUIET_LEAST_MS = 10_000;
const POLL_MS = 100;
/** How long the steps may take that prepare a row or read its results. */
const STEP_MS = 90_000;
/** A throttled client pauses for a random time up to a bound, which doubles from the first to the last of these. */
const BACKOFF_FIRST_MS = 50;
const BACKOFF_LAST_MS = 1000;

/** One noisy neighbour. */
export interface Row {
  /** Its name for `--rows`. */
  readonly name: string;
  readonly input: string;
  /** The number of nodes, if it is not three. */
  readonly size?: number;
  readonly nodeOptions?: readonly string[];
  /** Each node gets a file system of this size. */
  readonly volumeMegabytes?: number;
  /** Prepares the noisy table, calls {@link Scene.startQuiet}, makes the noise, and adds its own verdicts. */
  play(scene: Scene): Promise<void>;
}

/** What a row plays with: a fresh cluster, the quiet table, noisy clients, and the verdicts that all rows have. */
export class Scene extends Judges {
  readonly cluster: Cluster;
  readonly nodes: Nodes;
  readonly quiet = new QuietTable();
  readonly #tallies: Tally[] = [];
  /** When the quiet load began, and the terms at that time. Undefined while it does not run. */
  #quietSince: { readonly at: number; readonly terms: Map<string, number> } | undefined;
  #elections = Number.NaN;
  #isClosed = false;

  constructor(cluster: Cluster) {
    super();
    this.cluster = cluster;
    this.nodes = new Nodes(cluster);
  }

  async open(): Promise<void> {
    for (const node of this.cluster.nodes) this.nodes.start(node);
    for (const node of this.cluster.nodes) await this.cluster.ready(node);
    await this.createTable(QUIET, { hasSortKey: true, global: ['a'] });
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    await Promise.all([this.quiet.close(), this.nodes.close()]);
    this.cluster.client.close();
  }

  /** Starts the quiet load, with keys in all groups that have a majority. It writes through `writePorts`, and reads through all nodes. */
  async startQuiet(writePorts?: readonly number[]): Promise<void> {
    await this.nodes.atRest();
    const keysOf = async (table: string) =>
      (await this.shardsOf(table))
        .filter(({ group }) => this.nodes.hasMajority(group))
        .flatMap(({ shard }) => keysIn(shard, QUIET_KEYS_PER_SHARD));
    const readPorts = this.nodes.running.map(({ port }) => port);
    const terms = await this.nodes.terms();
    await this.quiet.start({
      table: QUIET,
      index: 'by-a',
      keys: await keysOf(QUIET),
      indexKeys: await keysOf(`${QUIET}/by-a`),
      readPorts,
      writePorts: writePorts ?? readPorts,
    });
    this.#quietSince = { at: performance.now(), terms };
    await sleep(QUIET_LEAD_MS);
  }

  /** Ends the quiet load and the time in which elections count. A row calls this itself if it goes on without traffic, or kills a node. */
  async stopQuiet(): Promise<void> {
    if (!this.#quietSince) return;
    const { at, terms } = this.#quietSince;
    this.#quietSince = undefined;
    await sleep(Math.max(0, at + QUIET_LEAST_MS - performance.now()));
    await this.quiet.stop();
    const rises = [...(await this.nodes.terms())].map(
      ([group, term]) => term - (terms.get(group) ?? 0),
    );
    this.#elections = terms.size > 0 ? rises.reduce((sum, rise) => sum + rise, 0) : Number.NaN;
  }

  /** Makes a tally of noisy requests. It expects successes, throttling and these errors. */
  tally(name: string, ...errors: readonly string[]): Tally {
    const tally = new Tally(name, [OK, THROTTLED, ...errors]);
    this.#tallies.push(tally);
    return tally;
  }

  /** Sends one request and counts it. Throws once a node has exited, which ends the row. */
  async send(tally: Tally, port: number, operation: string, parameters: object): Promise<Outcome> {
    this.#check();
    const outcome = await this.cluster.client.attempt(port, operation, parameters);
    tally.add(outcome);
    return outcome;
  }

  /** Sends a request again, with a backoff, while it is throttled and `goesOn` holds. Returns the last outcome. */
  async insist(
    tally: Tally,
    port: number,
    operation: string,
    parameters: object,
    goesOn = within(STEP_MS),
  ): Promise<Outcome> {
    for (let refusals = 0; ; refusals++) {
      const outcome = await this.send(tally, port, operation, parameters);
      if (outcome.kind !== THROTTLED) return outcome;
      await backOff(refusals);
      if (!goesOn()) return outcome;
    }
  }

  /** Runs clients side by side, each with the port of one node. */
  async clients(count: number, client: (port: number) => Promise<unknown>): Promise<void> {
    await Promise.all(Array.from({ length: count }, (_, i) => client(this.nodes.portOf(i))));
  }

  /** A request that prepares the row or reads its results. It is not counted, and is repeated until it succeeds. */
  async must<T>(operation: string, parameters: object): Promise<T> {
    const goesOn = within(STEP_MS);
    for (let tries = 0; ; tries++) {
      this.#check();
      const { kind, body } = await this.cluster.client.attempt(
        this.nodes.portOf(tries),
        operation,
        parameters,
      );
      if (kind === OK) return JSON.parse(body) as T;
      if (kind === 'ValidationException' || !goesOn())
        throw new Error(`${operation}: ${kind} ${body}`);
      await backOff(tries);
    }
  }

  /** The seconds until `condition` holds. NaN if it does not within `seconds`. A condition that throws does not hold. */
  async secondsUntil(seconds: number, condition: () => Promise<boolean>): Promise<number> {
    const began = performance.now();
    const goesOn = within(1000 * seconds);
    while (goesOn()) {
      this.#check();
      if (await condition().catch(() => false)) return (performance.now() - began) / 1000;
      await sleep(POLL_MS);
    }
    return Number.NaN;
  }

  /** The condition must come to hold at all, and should do so within `seconds`. Returns whether it holds. */
  async judgeTime(
    what: string,
    seconds: number,
    condition: () => Promise<boolean>,
  ): Promise<boolean> {
    const took = await this.secondsUntil(Math.max(2 * seconds, STEP_MS / 1000), condition);
    this.checks.equal(what, Number(!Number.isNaN(took)), 1);
    this.targets.atMost(`${what} after`, took, seconds, 's', 1);
    return !Number.isNaN(took);
  }

  async createTable(name: string, shape: TableShape = {}): Promise<void> {
    await this.must('CreateTable', tableOf(name, shape));
    const took = await this.secondsUntil(STEP_MS / 1000, async () => {
      const description = JSON.stringify(await this.must('DescribeTable', { TableName: name }));
      return !description.includes('"CREATING"');
    });
    if (Number.isNaN(took)) throw new Error(`the table ${name} did not become active`);
  }

  async shardsOf(table: string): Promise<{ readonly shard: Shard; readonly group: Group }[]> {
    const { tables, groups } = await this.nodes.status();
    const shards = tables.find(({ name }) => name === table)?.shards;
    if (!shards) throw new Error(`the status has no table ${table}`);
    return groups.flatMap((group) =>
      shards.filter((shard) => shard.group === group.id).map((shard) => ({ shard, group })),
    );
  }

  /** A key of the noisy table, with its shard and group. */
  async noisyKey(): Promise<{
    readonly key: string;
    readonly shard: Shard;
    readonly group: Group;
  }> {
    const [first] = await this.shardsOf(NOISY);
    if (!first) throw new Error('the noisy table has no shard');
    return { ...first, key: keysIn(first.shard, 1)[0] as string };
  }

  /** The verdict that the attribute `n` of a noisy item has counted exactly the updates that succeeded. */
  async judgeCounter(key: string, updates: Tally): Promise<void> {
    const { Item } = await this.must<{ Item?: { n?: { N: string } } }>('GetItem', {
      TableName: NOISY,
      Key: { pk: { S: key } },
      ProjectionExpression: 'n',
      ConsistentRead: true,
    });
    this.checks.equal(
      'the counter, against the updates that succeeded',
      Number(Item?.n?.N ?? 0),
      updates.count(OK),
    );
  }

  /** Adds the verdicts that all rows have, and prints the figures. */
  report(memoryLimitMib: number): void {
    const { quiet, checks, targets, nodes } = this;
    Tally.printHeader();
    for (const tally of [quiet.tally, ...this.#tallies]) tally.print();
    const peaks = [...nodes.peakMib].map(([{ name }, mib]) => `${name} ${mib.toFixed(0)}`);
    console.log(
      `longest lag of the quiet index: ${quiet.indexLagMs.toFixed(0)} ms; peak RssAnon in MiB: ${peaks.join(', ')}`,
    );
    const latencies = quiet.tally.latencies();
    const p99 = latencies.length > 0 ? percentile(latencies, 0.99) : Number.NaN;
    const failures = this.#tallies.reduce((sum, tally) => sum + tally.failures, 0);
    targets.atMost('noisy requests with an unexpected error', failures, 0);
    targets.atMost('failed requests of the quiet table', quiet.tally.failures, 0);
    targets.atMost('p99 of the quiet table', p99, QUIET_P99_MS, 'ms');
    targets.atMost('elections (rise of all terms)', this.#elections, 0);
    checks.atMost('nodes that exited', nodes.exits.length, 0);
    targets.atMost(
      'peak anonymous memory of a node',
      Math.max(0, ...nodes.peakMib.values()),
      memoryLimitMib,
      'MiB',
    );
  }

  #check(): void {
    if (this.#isClosed) throw new Error('the row has ended');
    if (this.nodes.exits.length > 0) throw new Error(`exit of ${this.nodes.exits.join(', ')}`);
  }
}

/** Returns a condition that holds for this many milliseconds from now. */
export function within(ms: number): () => boolean {
  const end = performance.now() + ms;
  return () => performance.now() < end;
}

/** The pause of a client that has been refused `refusals` times in a row before. */
export function backOff(refusals: number): Promise<void> {
  return sleep(Math.random() * Math.min(BACKOFF_LAST_MS, BACKOFF_FIRST_MS * 2 ** refusals));
}
