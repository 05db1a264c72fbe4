import { eventText, isOfTopology } from '../../base/monitor/index.ts';
import { wait } from '../../base/ports/index.ts';
import type { JobProgress } from '../../cluster/jobs/index.ts';
import { nodeClock } from '../../platform/system/index.ts';
import { REPLICAS } from '../../state/controller/index.ts';
import type { Send } from '../../tools/client/index.ts';
import { MemoryStorage, type Server, type ServerOptions, startServer } from '../startup/index.ts';
import { Isolation } from './isolation.ts';
import type { LocalNode } from './local-layout.ts';
import { NodeRequestHandler } from './request-handler.ts';
import { StoppableClock } from './stoppable-clock.ts';

const READY_MS_MAX = 60_000;
/** A reset leaves less than `bytesMin` of stream records to background work, and waits at most `msMax` for the rest to be freed. */
const RELEASE = { bytesMin: 4 * 1024 * 1024, msMax: 10_000, pollMs: 5 };

/** The options that all nodes of a cluster have in common. */
export type SharedOptions = Omit<
  ServerOptions,
  keyof LocalNode | 'zone' | 'admin' | 'warn' | 'refuse' | 'fatal'
>;

/** One run of a node, from its start to its stop. */
interface Run {
  readonly server: Server;
  readonly clock: StoppableClock;
  /** Rejects when the node cannot continue. */
  readonly failed: Promise<never>;
}

/** One node of a cluster in this process, which keeps its addresses and its data from one run to the next. */
export class Member {
  readonly layout: LocalNode;
  readonly isolation = new Isolation();
  readonly #shared: SharedOptions;
  readonly #memory = new MemoryStorage();
  #run: Run | undefined;
  #handsOver = true;

  constructor(layout: LocalNode, shared: SharedOptions) {
    this.layout = layout;
    this.#shared = shared;
  }

  /** A handler for one client, which outlasts the runs of the node. */
  newRequestHandler(): NodeRequestHandler {
    return new NodeRequestHandler(this.layout.endpoint, () => this.#run?.server.direct);
  }

  /** Whether the node runs and is not isolated. */
  get isConnected(): boolean {
    return this.#run !== undefined && !this.isolation.isOn;
  }

  /** Resolves when the node listens. Does nothing if it runs. */
  async start(): Promise<void> {
    if (this.#run) return;
    const { name, http, httpAlso, peer, directory } = this.layout;
    const notice = (message: string) => this.#shared.notice(`${name}: ${message}`);
    const clock = new StoppableClock();
    const { promise: failed, reject: fail } = Promise.withResolvers<never>();
    failed.catch(() => {});
    const server = await startServer({
      ...this.#shared,
      name,
      directory,
      memory: this.#memory,
      http,
      httpAlso,
      peer,
      zone: 'default',
      admin: undefined,
      // A test would wait for the idle connections of its own clients.
      closeIdleMs: 0,
      handsOver: () => this.#handsOver,
      wrapClock: (real) => clock.wrap(real),
      wrapNetwork: (network) => this.isolation.wrap(network),
      notice,
      warn: () => {},
      logEvent: (event) => {
        // The owner of a local cluster starts, stops and isolates the nodes, and need not be told.
        if (!isOfTopology(event.event)) notice(eventText(event));
      },
      refuse: (reason) => fail(new Error(reason)),
      fatal: fail,
    }).catch((error: unknown) => {
      clock.stop();
      throw error;
    });
    this.#run = { server, clock, failed };
    // A failure must not terminate the process, which belongs to the owner of the cluster.
    failed.catch((error: unknown) => {
      notice(`the node has failed: ${Error.isError(error) ? error.message : String(error)}`);
    });
  }

  /** Does nothing if the node does not run. `handsOver` says whether other nodes can take over its groups. */
  async stop(handsOver: boolean): Promise<void> {
    this.#handsOver = handsOver;
    const run = this.#run;
    this.#run = undefined;
    await run?.server.stop().finally(() => run.clock.stop());
  }

  /** Resolves when the node has a map and its groups have leaders. */
  async whenReady(): Promise<void> {
    const { server, failed } = this.#running();
    const late = Promise.withResolvers<never>();
    const text = `${this.layout.name} was not ready within ${READY_MS_MAX / 1000} seconds`;
    const timer = nodeClock.after(READY_MS_MAX, () => late.reject(new Error(text)));
    await Promise.race([failed, server.node.whenReady(), late.promise]).finally(() =>
      timer.cancel(),
    );
  }

  /** Calls the node's API without a connection. */
  readonly send: Send = async (...request) => this.#running().server.send(...request);

  /** Whether the node's cluster has no table, and no stream or backup of a deleted one. */
  get isEmpty(): boolean {
    const { tables, streams, backups } = this.#running().server.node.map;
    return tables.length === 0 && !streams && !backups;
  }

  /** The period of a table's point-in-time recovery, if that is on. */
  recoveryDaysIn(table: string): number | undefined {
    return this.#running().server.node.map.tables.find(({ spec }) => spec.name === table)?.archive
      ?.days;
  }

  /** The number of replicas of the smallest group that the node knows. Undefined unless it runs and knows one. */
  get fewestReplicas(): number | undefined {
    const { groups = [] } = this.#run?.server.node.replicas.roster ?? {};
    // A group that is changing may not have its new replicas yet.
    const sizes = groups.map(({ replicas: { length }, changing }) =>
      changing ? Math.min(length, REPLICAS) : length,
    );
    return sizes.length > 0 ? Math.min(...sizes) : undefined;
  }

  /** See `CatchUp`. Undefined unless the node is connected. */
  catchUp(since: number): JobProgress | undefined {
    return this.isConnected ? this.#run?.server.catchUp(since) : undefined;
  }

  /** See `GlobalTables.drain`. */
  drain(msMax: number): Promise<boolean> {
    return this.#running().server.globalTables.drain(msMax);
  }

  /** See `Server.forgetPast`. */
  forgetPast(deleteTables: () => Promise<void>): Promise<void> {
    return this.#running().server.forgetPast(deleteTables);
  }

  /** Whether the node has so many stream records that a reset should free them. */
  get hasManyRecords(): boolean {
    return this.#journalBytes() >= RELEASE.bytesMin;
  }

  /** Frees the memory of the records of forgotten streams, which would otherwise stay until later writes fill a memtable. */
  async releaseRecords(): Promise<void> {
    const end = nodeClock.monotonic() + RELEASE.msMax;
    while (this.#journalBytes() > 0 && nodeClock.monotonic() < end) {
      this.catchUp(nodeClock.wall());
      await wait(nodeClock, RELEASE.pollMs);
    }
    await this.#running().server.node.releaseMemory();
  }

  #journalBytes(): number {
    const groups = [...this.#running().server.node.replicas.allData()];
    return groups.reduce((sum, { machine }) => sum + machine.journal.bytes, 0);
  }

  #running(): Run {
    if (!this.#run) throw new Error(`${this.layout.name} does not run`);
    return this.#run;
  }
}
