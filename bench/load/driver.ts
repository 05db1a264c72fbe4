import { mkdirSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { giveUp, launchWithInput, run, stop } from '../harness/processes.ts';
import type { Subject } from '../harness/rounds.ts';
import type { Settings } from '../harness/settings.ts';
import type { Player, Turn } from '../harness/turns.ts';
import type { Load } from '../harness/work.ts';

const SOURCES = join(import.meta.dirname, '..', 'driver');
const CACHE = join(import.meta.dirname, '..', '..', 'node_modules', '.cache');
const COMMON = ['main', 'records', 'workloads'];
const FILL_CLIENTS = 24;

/** The Debian packages with which each driver is compiled. */
const PACKAGES = {
  dynamodb: 'golang-go',
  etcd: 'golang-go golang-etcd-server-dev',
  mongodb: 'golang-go golang-mongodb-mongo-driver-dev',
} as const;

/** Where the clients send their requests. */
export interface Route {
  readonly ports: readonly number[];
  /** Options that only the driver of this protocol has. */
  readonly flags?: readonly string[];
}

/** A process of the driver, which keeps its connections until it is disposed of. */
export type Session = Player & AsyncDisposable;

/** The line that `driver/main.go` prints when it is ready, and after each turn. */
interface Result {
  readonly seconds: number;
  readonly microseconds: readonly number[];
  readonly failures: readonly string[];
  readonly records: number;
}

/** The load generator in `driver/`, for one table of one system. */
export class Driver {
  readonly #protocol: keyof typeof PACKAGES;
  readonly #settings: Settings;
  /** This grows with the inserts of YCSB. */
  #records: number;

  constructor(protocol: keyof typeof PACKAGES, settings: Settings) {
    this.#protocol = protocol;
    this.#settings = settings;
    this.#records = settings.keys;
  }

  /** Writes every record once. */
  async fill(route: Route): Promise<void> {
    await run(await this.#compiled(), [...this.#flagsOf(route, FILL_CLIENTS), '-fill']);
  }

  /** Resolves when the clients of the load have connected to the servers of the subject. */
  async connect({ name, pids }: Subject, route: Route, load: Load): Promise<Session> {
    const { action, connections, rate = 0, leadSeconds = 0 } = load;
    const child = launchWithInput(`the driver for ${name}`, await this.#compiled(), [
      ...this.#flagsOf(route, connections),
      ...['-work', action, '-rate', String(rate), '-lead', `${leadSeconds}s`],
    ]);
    const { stdin, stdout } = child;
    if (!stdin || !stdout) throw new Error('the driver must have pipes');
    const lines = createInterface(stdout);
    const nextResult = () =>
      new Promise<Result>((resolve) => lines.once('line', (line) => resolve(JSON.parse(line))));
    const takeTurn = async (ms: number): Promise<Turn> => {
      stdin.write(`${ms.toFixed(3)}ms\n`);
      const { seconds, microseconds, failures, records } = await nextResult();
      this.#records = Math.max(this.#records, records);
      const latenciesMs = microseconds.map((one) => one / 1000);
      return { count: latenciesMs.length, seconds, latenciesMs, failures };
    };
    await nextResult();
    return { name, pids, takeTurn, [Symbol.asyncDispose]: () => stop(child) };
  }

  #flagsOf(route: Route, clients: number): string[] {
    const { table, valueBytes, isYcsb = false } = this.#settings;
    return [
      ...['-endpoints', route.ports.map((port) => `127.0.0.1:${port}`).join(',')],
      ...['-table', table, '-records', String(this.#records), '-size', String(valueBytes)],
      ...[`-ycsb=${isYcsb}`, '-clients', String(clients), ...(route.flags ?? [])],
    ];
  }

  /** Compiles the program with Debian's Go packages, unless it is newer than its sources. */
  async #compiled(): Promise<string> {
    const program = join(CACHE, `driver-${this.#protocol}`);
    const sources = [
      ...COMMON,
      this.#protocol,
      ...(this.#protocol === 'dynamodb' ? ['routes'] : []),
    ].map((name) => join(SOURCES, `${name}.go`));
    const builtAt = statSync(program, { throwIfNoEntry: false })?.mtimeMs ?? 0;
    if (sources.every((source) => statSync(source).mtimeMs < builtAt)) return program;
    console.log(`compiling the driver for ${this.#protocol}`);
    mkdirSync(CACHE, { recursive: true });
    const variables = { GO111MODULE: 'off', GOPATH: '/usr/share/gocode' };
    await run('go', ['build', '-o', program, ...sources], variables).catch((error: Error) =>
      giveUp(`${error.message}\nThe driver needs: apt-get install ${PACKAGES[this.#protocol]}`),
    );
    return program;
  }
}

/** Opens a session for each of these. Disposing of the list ends all sessions. */
export async function connectEach<One>(
  all: readonly One[],
  connect: (one: One) => Promise<Session>,
): Promise<Session[] & AsyncDisposable> {
  const [sessions, stack] = [[] as Session[], new AsyncDisposableStack()];
  for (const one of all) sessions.push(stack.use(await connect(one)));
  return Object.assign(sessions, { [Symbol.asyncDispose]: () => stack.disposeAsync() });
}
