import { backoffMs } from '../../../base/budgets/index.ts';
import type { ProcessReport } from '../../../server/http/index.ts';
import {
  cannotListen,
  checkAddresses,
  checkClusterOptions,
  directoryOfProcess,
  type ProcessDirectory,
  readProcessDirectories,
  StartError,
  waitingConnectionsMax,
} from '../../../server/startup/index.ts';
import { nodeOfProcess } from '../../../state/controller/index.ts';
import { fail } from '../../output/fail.ts';
import type { NodeLog } from '../node-log.ts';
import { listeningAddresses } from '../ports.ts';
import { handleSignals } from '../signals.ts';
import { announce, type NodeSettings } from '../start-options.ts';
import { Child } from './child.ts';
import { Distributor } from './distributor.ts';
import { type FromProcess, HEARTBEAT_MS, type PortName, type Refusal } from './messages.ts';
import { duplicateNameText, type Plan, settingsOfProcess } from './plan.ts';

/** The pause before a restart doubles from the first value to the second one, in milliseconds. */
const BACKOFF_MS = [100, 10_000] as const;
/** After a run of this length, the next pause is the shortest one again. */
const STABLE_MS = 30_000;

/** One process of the host, through all its restarts. */
interface Slot {
  readonly number: number;
  readonly name: string;
  child: Child | undefined;
  /** Whether its node has ever started under this supervisor. Its options, addresses and directory were right then. */
  hasStarted: boolean;
  isMember: boolean;
  isRemoved: boolean;
  launches: number;
  /** The number of short runs in a row. */
  failures: number;
}

/**
 * Runs the processes of a host until a signal comes (O3). Rejects with `StartError` before anything is started if the options are
 * invalid. The supervisor holds no data and reads no request. Its processes exit with it, however it exits.
 */
export async function supervise(
  settings: NodeSettings,
  plan: Plan,
  directories: readonly ProcessDirectory[],
  log: NodeLog,
): Promise<void> {
  await checkClusterOptions(
    settings,
    directories.some(({ state }) => state !== 'new'),
  );
  await checkAddresses(listeningAddresses(settings, plan.count));
  new Supervisor(settings, plan, directories, log).start();
}

class Supervisor {
  readonly #settings: NodeSettings;
  readonly #plan: Plan;
  readonly #log: NodeLog;
  readonly #slots: readonly Slot[];
  readonly #ports: Readonly<Record<PortName, Distributor>>;
  #hasCaughtUp = false;
  #isListening = false;
  #isStopping = false;
  #hasFailed = false;
  /** The line with which the supervisor exits when its processes have stopped. */
  #refusal: string | undefined;

  constructor(
    settings: NodeSettings,
    plan: Plan,
    directories: readonly ProcessDirectory[],
    log: NodeLog,
  ) {
    this.#settings = settings;
    this.#plan = plan;
    this.#log = log;
    this.#slots = Array.from({ length: plan.count }, (_, i) => ({
      number: i + 1,
      name: nodeOfProcess(settings.name, i + 1),
      child: undefined,
      hasStarted: false,
      isMember: directories.some(({ number, state }) => number === i + 1 && state !== 'new'),
      isRemoved: false,
      launches: 0,
      failures: 0,
    }));
    const children = () => this.#children;
    const waitingMax = waitingConnectionsMax(plan.count);
    this.#ports = {
      api: new Distributor('api', children, waitingMax.api),
      admin: new Distributor('admin', children, waitingMax.admin),
    };
  }

  start(): void {
    const reloadTls = () => {
      for (const child of this.#children) child.send({ kind: 'reload-tls' });
    };
    handleSignals(this.#log, {
      stop: () => this.#stop(this.#children.some(({ state }) => state?.isWatched)),
      reloadTls: (this.#settings.tls ?? this.#settings.peers) && reloadTls,
    });
    // This also reaches a process that is stopped or busy, and would not notice that its supervisor is gone.
    process.on('exit', () => {
      for (const child of this.#children) child.kill();
    });
    setInterval(() => this.#tick(), HEARTBEAT_MS);
    for (const slot of this.#slots) if (slot.number === 1 || slot.isMember) this.#launch(slot);
  }

  get #children(): Child[] {
    return this.#slots.flatMap(({ child }) => child ?? []);
  }

  /** New processes wait until the cluster has accepted the host. Otherwise one with a wrong name or wrong options would leave traces. */
  #launchNew(): void {
    for (const slot of this.#slots) if (slot.launches === 0) this.#launch(slot);
  }

  #launch(slot: Slot): void {
    slot.launches++;
    // An operator may have deleted a directory since the last launch.
    readProcessDirectories(this.#settings.directory).then(
      (directories) => this.#spawn(slot, directories),
      (error: unknown) => {
        if (!(error instanceof StartError)) throw error;
        if (!this.#isStopping) this.#onRefusal(slot, { reason: error.message, isRemoved: false });
      },
    );
  }

  #spawn(slot: Slot, directories: readonly ProcessDirectory[]): void {
    if (this.#isStopping) return;
    const settings = settingsOfProcess(slot.number, this.#settings, this.#plan, directories);
    slot.isMember = directories.some((one) => one.number === slot.number && one.state !== 'new');
    const obstacle = slot.isMember ? undefined : duplicateNameText(settings, directories);
    if (obstacle !== undefined) {
      this.#restart(slot, `cannot join (${obstacle})`);
      return;
    }
    const beganAt = performance.now();
    const role = { kind: 'host', processes: this.#plan.count } as const;
    const child: Child = new Child(settings, role, {
      serves: { gather: () => this.#gather() },
      onMessage: (message) => this.#onMessage(slot, child, message),
      onExit: (how) => {
        if (performance.now() - beganAt >= STABLE_MS) slot.failures = 0;
        this.#onExit(slot, child, how);
      },
    });
    slot.child = child;
    this.#log.log.info({ pid: child.pid }, `process ${slot.name} starts`);
  }

  #onMessage(slot: Slot, child: Child, message: FromProcess): void {
    switch (message.kind) {
      case 'state':
        slot.hasStarted = true;
        slot.isMember ||= message.state.hasMap;
        if (!this.#isListening && !this.#isStopping) void this.#listen();
        if (message.state.hasMap) this.#launchNew();
        this.#tellLag(child);
        for (const port of Object.values(this.#ports)) port.distribute();
        break;
      case 'taken':
        this.#ports[message.port].onTaken(child, message.id);
        break;
      case 'withdraw':
        this.#ports[message.port].onWithdraw(child);
        break;
      case 'drop-waiting':
        void this.#ports[message.port]
          .dropWaiting()
          .then(() => child.send({ kind: 'dropped', port: message.port }));
        break;
      case 'drained':
        this.#release();
        break;
      case 'refused':
        break;
    }
  }

  /** All processes learn at once that the host has caught up, since any of them may answer the next probe. */
  #tellLag(reporter: Child): void {
    const hadCaughtUp = this.#hasCaughtUp;
    const lag = this.#lag();
    const told = this.#hasCaughtUp === hadCaughtUp ? [reporter] : this.#children;
    for (const child of told) child.send({ kind: 'lag', lag });
  }

  /** Once all processes have caught up, the restart of one does not take the clients away from the others (O9). */
  #lag(): string | undefined {
    if (this.#hasCaughtUp) return undefined;
    for (const { name, child, isRemoved } of this.#slots) {
      const lag = child?.state ? child.state.lag : 'it does not run yet';
      if (lag !== undefined && !isRemoved) return `process ${name}: ${lag}`;
    }
    this.#hasCaughtUp = true;
    return undefined;
  }

  /** Like a node alone, the host refuses connections until it can answer them. */
  async #listen(): Promise<void> {
    this.#isListening = true;
    const { http: api, admin } = this.#settings;
    for (const [port, address] of [
      ['api', api],
      ['admin', admin],
    ] as const) {
      if (address === undefined) continue;
      try {
        await this.#ports[port].listen(address, (error) =>
          this.#log.warn('listener failed', error),
        );
      } catch (error) {
        return this.#refuse(cannotListen(address, error).message);
      }
    }
    announce(this.#settings, this.#log);
  }

  #gather(): Promise<ProcessReport[]> {
    const slots = this.#slots.filter(({ isRemoved }) => !isRemoved);
    return Promise.all(
      slots.map(async ({ name, launches, child }) => ({
        name,
        restarts: Math.max(0, launches - 1),
        metrics: await child?.measure(),
      })),
    );
  }

  #tick(): void {
    for (const { name, child } of this.#slots) {
      if (!child?.tick()) continue;
      this.#log.warn(`process ${name} has not responded for a minute, and is killed`);
      child.kill();
    }
    for (const port of Object.values(this.#ports)) port.tick();
    this.#release();
  }

  /** When the host stops, no node does so before all have answered their clients, since those requests may need its replicas (H5). */
  #release(): void {
    if (this.#isStopping && this.#children.some(({ isServing }) => isServing)) return;
    for (const child of this.#children) child.release();
  }

  #onExit(slot: Slot, child: Child, how: string): void {
    slot.child = undefined;
    for (const port of Object.values(this.#ports)) port.onExit(child);
    if (this.#isStopping) {
      // A node that was still starting has ended by the signal, and one that was removed as its operator wanted.
      const isExpectedExit = child.state === undefined || child.refusal?.isRemoved;
      this.#hasFailed ||= how !== '0' && !isExpectedExit;
      this.#release();
      this.#exitIfStopped();
    } else if (child.refusal === undefined) {
      this.#restart(slot, `has ended with ${how}`);
    } else {
      this.#onRefusal(slot, child.refusal);
    }
  }

  /** A mistake that shows at the start ends the host. A later refusal concerns one node, as long as another one serves the cluster. */
  #onRefusal(slot: Slot, { reason, isRemoved }: Refusal): void {
    slot.isRemoved = isRemoved;
    const isAlone = !this.#slots.some(({ child, isMember }) => child && isMember);
    if (isAlone || !(slot.hasStarted || slot.isRemoved)) {
      this.#refuse(slot.number === 1 ? reason : `process ${slot.name}: ${reason}`);
    } else if (slot.isRemoved) {
      const directory = directoryOfProcess(this.#settings.directory, slot.number);
      this.#log.warn(`process ${slot.name} with ${directory} is not started again: ${reason}`);
    } else {
      this.#restart(slot, `cannot go on (${reason})`);
    }
  }

  #restart(slot: Slot, what: string): void {
    const ms = backoffMs(slot.failures++, ...BACKOFF_MS);
    this.#log.warn(`process ${slot.name} ${what}; it is started again in ${ms} ms`);
    setTimeout(() => this.#launch(slot), ms);
  }

  #refuse(reason: string): void {
    this.#refusal ??= reason;
    this.#stop(false);
  }

  #stop(isWatched: boolean): void {
    if (this.#isStopping) return;
    this.#isStopping = true;
    for (const child of this.#children) child.stop(isWatched);
    for (const port of Object.values(this.#ports)) port.end();
    this.#exitIfStopped();
  }

  #exitIfStopped(): void {
    if (this.#children.length > 0) return;
    if (this.#refusal !== undefined) fail(this.#refusal);
    process.exit(Number(this.#hasFailed));
  }
}
