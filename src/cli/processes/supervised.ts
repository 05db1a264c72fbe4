import type { Socket } from 'node:net';
import { prepareRuntime, tuneRuntime } from '../../platform/system/index.ts';
import type { AcceptShared, ProcessReport, SharedPort } from '../../server/http/index.ts';
import { type Server, StartError, startServer } from '../../server/startup/index.ts';
import { type NodeLog, openLog } from '../node-log.ts';
import type { NodeSettings } from '../start-options.ts';
import { type FromProcess, HEARTBEAT_MS, type PortName, type ToProcess } from './messages.ts';

/** The interval at which a process looks whether its state has changed, in milliseconds. */
const LOOK_MS = 200;

/** A port of the supervisor, as the listener of this process sees it. */
class Port implements SharedPort {
  accept: AcceptShared = (socket) => socket.destroy();
  onWithdrawn: () => void = () => {};
  readonly #name: PortName;

  constructor(name: PortName) {
    this.#name = name;
  }

  open(accept: AcceptShared): void {
    this.accept = accept;
  }

  withdraw(): Promise<void> {
    return new Promise((resolve) => {
      this.onWithdrawn = resolve;
      tell({ kind: 'withdraw', port: this.#name });
    });
  }
}

/** One node of a host with several processes. Its supervisor gives it its settings and its connections. */
export class Supervised {
  readonly #ports = { api: new Port('api'), admin: new Port('admin') };
  readonly #gathering = new Map<number, (reports: readonly ProcessReport[]) => void>();
  #gatherings = 0;
  #running: { readonly server: Server; readonly log: NodeLog } | undefined;
  #isStopping = false;
  #onReleased: () => void = () => {};

  onMessage(message: ToProcess, socket: Socket | undefined): void {
    const server = this.#running?.server;
    switch (message.kind) {
      case 'start':
        void this.#start(message.settings, message.processes);
        break;
      case 'connection':
        tell({ kind: 'taken', port: message.port, id: message.id });
        if (socket) this.#ports[message.port].accept(socket, message.hasMore);
        break;
      case 'withdrawn':
        this.#ports[message.port].onWithdrawn();
        break;
      case 'stop':
        this.#stop(message.isWatched);
        break;
      case 'released':
        this.#onReleased();
        break;
      case 'reload-tls':
        void server?.reloadTls();
        break;
      case 'measure':
        if (server) tell({ kind: 'state', state: server.state() });
        tell({ kind: 'measured', id: message.id, metrics: server?.metrics() ?? [] });
        break;
      case 'gathered':
        this.#gathering.get(message.id)?.(message.reports);
        this.#gathering.delete(message.id);
        break;
    }
  }

  async #start(settings: NodeSettings, processes: number): Promise<void> {
    const log = openLog({ node: settings.name });
    const { notice, warn, fatal } = log;
    const shared = {
      ...this.#ports,
      processes,
      reports: () => this.#gather(),
      drained: () => this.#drained(),
    };
    prepareRuntime();
    const server = await startServer({ ...settings, shared, notice, warn, refuse, fatal }).catch(
      (error: unknown) => (error instanceof StartError ? refuse(error.message) : fatal(error)),
    );
    tuneRuntime(server.node);
    this.#running = { server, log };
    // Ctrl-C and some service managers signal all processes. Only the supervisor counts signals.
    for (const signal of ['SIGTERM', 'SIGINT']) process.on(signal, () => this.#stop(false));
    reportState(server);
  }

  #gather(): Promise<readonly ProcessReport[]> {
    return new Promise((resolve) => {
      const id = ++this.#gatherings;
      this.#gathering.set(id, resolve);
      tell({ kind: 'gather', id });
    });
  }

  #drained(): Promise<void> {
    return new Promise((resolve) => {
      this.#onReleased = resolve;
      tell({ kind: 'drained' });
    });
  }

  #stop(isWatched: boolean): void {
    if (this.#isStopping || !this.#running) return;
    this.#isStopping = true;
    const { server, log } = this.#running;
    server.stop(isWatched).then(() => process.exit(0), log.fatal);
    tell({ kind: 'state', state: server.state() });
  }
}

/** Sends the state now, whenever it has changed, and as a heartbeat. */
function reportState(server: Server): void {
  let told = '';
  let looks = 0;
  const look = () => {
    const state = server.state();
    const text = JSON.stringify(state);
    if (looks++ % (HEARTBEAT_MS / LOOK_MS) === 0 || text !== told) tell({ kind: 'state', state });
    told = text;
  };
  look();
  setInterval(look, LOOK_MS);
}

/** If the supervisor is gone, the message is lost, and this process is about to end. */
function tell(message: FromProcess): void {
  process.send?.(message, undefined, undefined, () => {});
}

function refuse(reason: string): never {
  tell({ kind: 'refused', reason });
  process.exit(1);
}
