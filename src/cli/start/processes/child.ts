import { type ChildProcess, fork } from 'node:child_process';
import type { Socket } from 'node:net';
import { createInterface } from 'node:readline';
import { fileURLToPath } from 'node:url';
import { type CallMessage, type Endpoint, soleEndpoint } from '../../../base/workers/index.ts';
import type { Metric } from '../../../server/http/index.ts';
import type { ServerState } from '../../../server/startup/index.ts';
import { within } from '../../../tools/client/index.ts';
import type { NodeSettings } from '../start-options.ts';
import type {
  FromProcess,
  ProcessCalls,
  Refusal,
  Role,
  SupervisorCalls,
  ToProcess,
} from './messages.ts';

/** All bundles of the command line are in one folder. */
const PROGRAM = fileURLToPath(new URL('./process-main.js', import.meta.url));
/** A process that has missed this many heartbeats gets connections only if no other one can take them. */
const SILENT_TICKS = 3;
/** After this many it is killed. Health checks reach the other processes, so that nothing outside would restart it. */
const HUNG_TICKS = 60;
const MEASURE_MS_MAX = 2_000;

export interface ChildEvents {
  /** Called after the child has taken note of the message. */
  onMessage(message: Exclude<FromProcess, CallMessage>): void;
  /** Serves the calls that a process of its role makes. */
  readonly serves: Partial<SupervisorCalls>;
  /** Called once, after the last message. `how` is the exit code, the signal, or the reason why it could not be started. */
  onExit(how: string): void;
  /** Gets each line of the log. Without it, the log goes where that of this process does. */
  readonly onLog?: (line: string) => void;
}

/** One run of one process, as its supervisor sees it. */
export class Child {
  /** Undefined until its node has started. */
  state: ServerState | undefined;
  /** The reason with which it has ended itself. */
  refusal: Refusal | undefined;
  /** Its calls reject once the process has exited. */
  readonly calls: Endpoint<ProcessCalls>;
  /** Whether it is stopping and has answered its last request. */
  #isDrained = false;
  readonly #process: ChildProcess;
  #silentTicks = 0;

  constructor(
    settings: NodeSettings,
    role: Role,
    { onMessage, onExit, onLog, serves }: ChildEvents,
  ) {
    this.calls = soleEndpoint((message) => this.send(message), serves);
    // The arguments are only for lists of processes.
    this.#process = fork(PROGRAM, [settings.name, settings.directory], {
      stdio: ['ignore', 'inherit', onLog ? 'pipe' : 'inherit', 'ipc'],
      serialization: 'advanced',
      // In a process group of its own, a node is not reached by Ctrl-C in the terminal, and is stopped only by `flotilla dev`.
      detached: role.kind === 'dev',
    });
    const { stderr } = this.#process;
    if (stderr && onLog) createInterface({ input: stderr }).on('line', onLog);
    let failure: string | undefined;
    this.#process.on('error', ({ message }) => {
      failure ??= message;
    });
    this.#process.on('message', (message: FromProcess) => {
      this.#silentTicks = 0;
      if ('session' in message) return this.calls.receive(message);
      if (message.kind === 'state') this.state = message.state;
      else if (message.kind === 'drained') this.#isDrained = true;
      else if (message.kind === 'refused') this.refusal = message.refusal;
      onMessage(message);
    });
    this.#process.once('close', (code, signal) => {
      void this.calls.close(new Error('the process has ended'));
      onExit(this.pid === undefined ? `${failure}` : `${signal ?? code}`);
    });
    this.send({ kind: 'start', settings, role });
  }

  get pid(): number | undefined {
    return this.#process.pid;
  }

  /** Connections go to the processes with the highest rank. 0 means that it cannot take any. */
  get rank(): number {
    if (!this.state || !this.#process.connected) return 0;
    if (this.#silentTicks > SILENT_TICKS) return 1;
    return 2 + Number(this.state.hasMap) + Number(this.state.isReady);
  }

  /** Whether it may still have requests to answer. One that has fallen silent is not waited for. */
  get isServing(): boolean {
    return this.rank > 1 && !this.#isDrained;
  }

  /** Lets its node stop, if it waits for that. */
  release(): void {
    if (this.#isDrained) this.send({ kind: 'released' });
  }

  /** The socket stays open here, too. A message to a process that has exited is lost, and `onExit` follows. */
  send(message: ToProcess, socket?: Socket): void {
    if (this.#process.connected) this.#process.send(message, socket, { keepOpen: true }, () => {});
  }

  /** A node that is still starting ends at once, as it would alone. */
  stop(isWatched: boolean): void {
    if (this.state) this.send({ kind: 'stop', isWatched });
    else this.#process.kill('SIGTERM');
  }

  kill(signal: NodeJS.Signals = 'SIGKILL'): void {
    this.#process.kill(signal);
  }

  get wasSignalled(): boolean {
    return this.#process.killed;
  }

  /** Must be called once for each heartbeat. Returns true when the process is found to hang. A stall of the caller counts as one tick. */
  tick(): boolean {
    return this.state !== undefined && ++this.#silentTicks === HUNG_TICKS;
  }

  /** Resolves with undefined if the process does not respond in time. */
  async measure(): Promise<readonly Metric[] | undefined> {
    if (this.rank <= 1) return undefined;
    return within(MEASURE_MS_MAX, this.calls.call('measure')).catch(() => undefined);
  }
}
