import { utf8, utf8Text } from '../../base/bytes/index.ts';
import type { RegionFailure, Regions } from '../../base/ports/index.ts';
import type { SimProcess } from '../process.ts';
import { SimRandom } from '../random.ts';
import { VirtualTime } from '../virtual-time.ts';
import { World, type WorldOptions } from '../world.ts';

/** A request of the API ends sooner. */
const TIMEOUT_MS = 12_000;
/** It is shorter than in production, so that a region often gives up a message that is still being carried out. */
const MESSAGE_TIMEOUT_MS = 2_000;

/** The response to a call of the API. `error` is the name of the exception, or `Unreachable`. */
export interface ApiAnswer<Output> {
  readonly error: string | undefined;
  readonly body: Output & { readonly message?: string };
}

/** A cluster for each region, in one virtual time, and the distant network between them. */
export class RegionWorlds {
  readonly time: VirtualTime;
  readonly worlds: ReadonlyMap<string, World>;
  /** In one direction, in milliseconds. */
  latencyMs: readonly [min: number, max: number] = [40, 60];
  /** One in this many messages arrives a second time much later, and some are lost. 0: none. */
  mishapOnceIn = 0;
  /** Chooses further messages that are lost. */
  loses: ((message: Uint8Array) => boolean) | undefined;
  /** Responds to a message in place of its receiver, to model a response from a past that a snapshot rollback has undone. */
  answers: ((message: Uint8Array) => Uint8Array | undefined) | undefined;
  /** The capacity of the line from each region to each other one. A message uses it even if its sender has given up. */
  bytesPerSecond = Number.POSITIVE_INFINITY;
  /** The size of all messages so far. */
  sentBytes = 0;
  /** The regions that do not accept the keys of the others. */
  readonly refusing = new Set<string>();
  /** The errors that were thrown instead of a response. */
  readonly errors: unknown[] = [];
  readonly #random: SimRandom;
  /** The cut links, each written as `from>to`. */
  readonly #cuts = new Set<string>();
  /** When each line has sent its queue. */
  readonly #freeAt = new Map<string, number>();
  readonly #doubled: (() => void)[] = [];

  constructor(
    { seed, host }: Pick<WorldOptions, 'seed' | 'host'>,
    regions: Readonly<Record<string, Partial<WorldOptions>>>,
  ) {
    const time = new VirtualTime(host);
    const names = Object.keys(regions);
    this.time = time;
    this.#random = new SimRandom(seed, 'regions');
    const worldOf = (own: string, i: number) => {
      const peers = names.filter((name) => name !== own);
      const portOf = (process: SimProcess): Regions => ({
        own,
        peers,
        send: (to, message) => this.#send(process, own, to, message),
      });
      return new World({
        host,
        isStrict: true,
        ...regions[own],
        seed: names.length * seed + i,
        region: { time, regions: portOf },
      });
    };
    this.worlds = new Map(names.map((name, i) => [name, worldOf(name, i)]));
  }

  world(region: string): World {
    const world = this.worlds.get(region);
    if (!world) throw new RangeError(`no region ${region}`);
    return world;
  }

  /** Starts all machines that do not run, and waits until every cluster has leaders and, unless its build is old, the newest level. */
  async start(): Promise<void> {
    for (const world of this.worlds.values()) world.launch();
    for (const world of this.worlds.values())
      await world.until(
        () =>
          world.isReady &&
          world.machines.every(({ node, isOld }) => isOld || node?.map.level === world.newestLevel),
      );
  }

  /** The errors that have ended a process or a response. A clean run has none. */
  get failures(): readonly unknown[] {
    return [
      ...this.errors,
      ...[...this.worlds.values()].flatMap((world) => world.failures.map(({ error }) => error)),
    ];
  }

  /** Loses all that one region sends to another: its messages, and its responses. */
  cut(from: string, to: string): void {
    this.#cuts.add(`${from}>${to}`);
  }

  isolate(region: string): void {
    for (const other of this.worlds.keys()) {
      this.cut(region, other);
      this.cut(other, region);
    }
  }

  heal(): void {
    this.#cuts.clear();
  }

  /** Delivers the second copies that are still in flight. */
  deliverDoubled(): void {
    for (const deliver of this.#doubled.splice(0)) deliver();
  }

  /** Calls the API of some node of a region, once. */
  call<Output = object>(
    region: string,
    operation: string,
    input: object,
  ): Promise<ApiAnswer<Output>> {
    return new Promise((resolve) => {
      const timer = this.time.after(TIMEOUT_MS, () =>
        resolve({ error: 'Unreachable', body: {} as ApiAnswer<Output>['body'] }),
      );
      const { api, process } = this.#nodeIn(region) ?? {};
      process?.schedule('io', 0, () => {
        const request = {
          target: `DynamoDB_20120810.${operation}`,
          body: utf8(JSON.stringify(input)),
        };
        api?.(request).then(
          ({ error, body }) => {
            timer.cancel();
            resolve({ error, body: JSON.parse(utf8Text(body) || '{}') });
          },
          (error: unknown) => this.errors.push(error),
        );
      });
    });
  }

  #nodeIn(region: string) {
    const running = this.world(region).machines.filter(({ isRunning, node }) => isRunning && node);
    return running.length > 0 ? this.#random.pick(running) : undefined;
  }

  #send(
    sender: SimProcess,
    from: string,
    to: string,
    message: Uint8Array,
  ): Promise<Uint8Array | RegionFailure> {
    return new Promise((resolve) => {
      // A broken connection is often noticed at once.
      const timeoutMs = this.#isCut(from, to) && !this.#random.once(4) ? 100 : MESSAGE_TIMEOUT_MS;
      const queueMs = this.#isCut(from, to) ? 0 : this.#enqueue(`${from}>${to}`, message.length);
      const timer = sender.clock.after(Math.min(timeoutMs + queueMs, TIMEOUT_MS), () =>
        resolve({ kind: 'unreachable', reason: 'timed out' }),
      );
      const respond = (response: Uint8Array | undefined) =>
        this.#travel(to, from, () =>
          sender.schedule('io', 0, () => {
            timer.cancel();
            resolve(response ?? { kind: 'refused', reason: 'the key is not authorized' });
          }),
        );
      if (this.loses?.(message)) return;
      const answer = this.answers?.(message);
      if (answer) return respond(answer);
      this.#travel(from, to, () => this.#deliver(to, message, respond), queueMs);
      if (!this.#hasMishap()) return;
      const again = () => this.#deliver(to, message, () => {});
      if (this.#random.once(2)) this.#doubled.push(again);
      else this.time.after(this.#random.between(0, TIMEOUT_MS), again);
    });
  }

  /** Returns the time until the last byte is on the line. */
  #enqueue(line: string, bytes: number): number {
    const { now } = this.time;
    const freeAt =
      Math.max(now, this.#freeAt.get(line) ?? 0) + (1000 * bytes) / this.bytesPerSecond;
    this.#freeAt.set(line, freeAt);
    this.sentBytes += bytes;
    return freeAt - now;
  }

  #travel(from: string, to: string, arrive: () => void, queueMs = 0): void {
    const isLost = this.#isCut(from, to) || (this.#hasMishap() && this.#random.once(8));
    if (!isLost) this.time.after(queueMs + this.#random.between(...this.latencyMs), arrive);
  }

  #deliver(
    region: string,
    message: Uint8Array,
    respond: (response: Uint8Array | undefined) => void,
  ): void {
    const { receiver, process } = this.#nodeIn(region) ?? {};
    process?.schedule('io', 0, () => {
      receiver
        ?.receive(message.slice(), () => !this.refusing.has(region))
        .then(respond, (error: unknown) => this.errors.push(error));
    });
  }

  #isCut(from: string, to: string): boolean {
    return this.#cuts.has(`${from}>${to}`);
  }

  #hasMishap(): boolean {
    return this.mishapOnceIn > 0 && this.#random.once(this.mishapOnceIn);
  }
}
