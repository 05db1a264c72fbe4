import { hostIn, portIn } from '../base/addresses/index.ts';
import { HostNames } from '../base/names/index.ts';
import type { Connection, ConnectionHandler, Listener, Network } from '../base/ports/index.ts';
import { Endpoint, type Wire } from './endpoint.ts';
import { NameServer } from './name-server.ts';
import type { SimProcess } from './process.ts';
import { SimRandom } from './random.ts';
import type { VirtualTime } from './virtual-time.ts';

/** The random faults of a network, apart from cuts. */
export interface Weather {
  /** One in this many parcels is lost and sent again later, as TCP does. Everything after it waits. 0 means none. */
  readonly lossOnceIn: number;
  /** The machine whose links lose them. By default, all links do. */
  readonly lossAt?: string | undefined;
  /** One in this many parcels takes much longer than the others. 0 means none. */
  readonly tailOnceIn: number;
  /** One in this many parcels has a wrong bit. 0 means none. */
  readonly corruptOnceIn: number;
  /** One connection is reset for this many parcels. 0 means none. */
  readonly resetOnceIn: number;
}

export const FAIR: Weather = { lossOnceIn: 0, tailOnceIn: 0, corruptOnceIn: 0, resetOnceIn: 0 };

export interface SimNetworkOptions {
  readonly seed: number;
  /** The range of the latency in one direction, in milliseconds. It is drawn for each chunk. The default is 0.1 to 1. */
  readonly latencyMs?: readonly [min: number, max: number];
}

/** A chunk that is about to arrive, for tests that observe or cut the network at an exact moment. */
export interface Arrival {
  readonly from: string;
  readonly to: string;
  readonly bytes: Uint8Array;
  /** Breaks the connection before the chunk arrives. */
  breakConnection(): void;
}

interface Bound {
  readonly process: SimProcess;
  readonly accept: (connection: Connection) => ConnectionHandler;
  readonly accepted: Set<Endpoint>;
}

/** Linux sends a SYN again after 1, 2, 4 … seconds and gives up after the sixth time (tcp_syn_retries). */
const SYN_RETRY_MS = 1000;
const SYN_RETRIES = 6;
/** One in this many chunks arrives in two parts. */
const SPLIT_ONCE_IN = 16;
/** On a link of limited bandwidth, data arrives in chunks that take at most this long, so that the link is slow and not silent. */
const CHUNK_MS_MAX = 100;
const CHUNK_ARRIVED = 4;
/** Linux sends a lost segment again after at least 200 ms (TCP_RTO_MIN). */
const RETRANSMISSION_MS = [200, 800] as const;
const TAIL_MS = [20, 400] as const;

/**
 * Byte streams between the machines of a world. An address has the form `host:port`. By default, the host is the name of the
 * machine.
 */
export class SimNetwork {
  readonly #time: VirtualTime;
  readonly #random: SimRandom;
  readonly #wire: Wire;
  readonly #bound = new Map<string, Bound>();
  readonly #endpoints = new Set<Endpoint>();
  readonly #endpointsOn = new Map<string, Set<Endpoint>>();
  readonly #endpointsOf = new WeakMap<SimProcess, Set<Endpoint>>();
  #sweepAt = 0;
  /** The directions that are cut, as `from>to`, with the time of the cut. */
  readonly #cuts = new Map<string, number>();
  readonly #off = new Set<string>();
  /** Additional latency by direction, as `from>to`, in milliseconds. */
  readonly #clogs = new Map<string, number>();
  /** The directions with limited bandwidth, as `from>to`. All their connections share it. */
  readonly #limits = new Map<string, { readonly bytesPerMs: number; freeAt: number }>();
  /** The host names that lead to a machine with another name. */
  readonly hosts = new Map<string, string>();
  /** The host names that stand for several machines. A connection goes to the one that `aliases` gives for the name. */
  readonly pools = new Map<string, readonly string[]>();
  readonly nameServer = new NameServer((host) => this.#machineOf(host));
  /** Further spellings of host names, which lead to the same listeners. */
  readonly aliases = new Map<string, string>();
  weather = FAIR;
  /** The least time that data takes between two machines, in milliseconds. Healing does not end it. */
  distanceMs: ((from: string, to: string) => number) | undefined;
  /** See `SimNetworkOptions`. It may change at any time. */
  latencyMs: readonly [min: number, max: number];
  /** How often each fault occurred. */
  readonly counts = { lost: 0, tail: 0, corrupt: 0, reset: 0 };
  /** Called for each chunk before its process gets it. */
  onArrival: ((arrival: Arrival) => void) | undefined;

  constructor(time: VirtualTime, options: SimNetworkOptions) {
    this.#time = time;
    this.#random = new SimRandom(options.seed, 'network');
    this.latencyMs = options.latencyMs ?? [0.1, 1];
    this.#wire = {
      time,
      latency: (from, to) => this.#latency(from, to),
      distance: (from, to) => this.distanceMs?.(from, to) ?? 0,
      isPassable: (from, to) => !this.#isCut(from, to) && !this.#off.has(to),
      transmit: (from, to, bytes) => this.#transmit(from, to, bytes),
      split: (bytes, from, to) => {
        const chunks = this.#split(bytes);
        const limit = this.#limitOf(from, to);
        return limit
          ? chunks.flatMap((chunk) => inChunks(chunk, Math.ceil(CHUNK_MS_MAX * limit.bytesPerMs)))
          : chunks;
      },
      onArrival: (from, to, bytes) => this.#onArrival(from, to, bytes),
    };
  }

  /** Returns the network for one process on a machine. */
  on(machine: string, process: SimProcess): Network {
    const names = new HostNames(process.clock, this.nameServer.on(machine, process.clock));
    return {
      listen: (address, accept) => this.#listen(process, address, accept),
      connect: (address, handler) => this.#connect(machine, process, names, address, handler),
      resolve: (address, done) =>
        names.resolve(hostIn(address), (found) => {
          const hosts = found.length > 0 ? (this.pools.get(hostIn(address)) ?? found) : [];
          done(hosts.map((host) => `${host}:${portIn(address)}`));
        }),
      watchName: (address) => names.watch(hostIn(address)),
    };
  }

  #machineOf(spelling: string): string {
    const host = this.aliases.get(spelling) ?? spelling;
    return this.hosts.get(host) ?? host;
  }

  #isCut(from: string, to: string): boolean {
    return this.#cuts.size > 0 && this.#cuts.has(`${from}>${to}`);
  }

  get hasCuts(): boolean {
    return this.#cuts.size > 0;
  }

  /** Cuts the network in one direction. */
  cut(from: string, to: string): void {
    this.#cuts.set(`${from}>${to}`, this.#time.now);
  }

  mend(from: string, to: string): void {
    const since = this.#cuts.get(`${from}>${to}`);
    if (since === undefined) return;
    this.#cuts.delete(`${from}>${to}`);
    // TCP tries again after a pause that is about as long as it has waited already.
    const pause = this.#random.between(0, this.#time.now - since);
    for (const endpoint of this.#endpointsOn.get(from) ?? []) {
      if (endpoint.peer?.machine === to) endpoint.pump(pause);
    }
  }

  /** Adds latency in one direction. 0 ends it. */
  clog(from: string, to: string, ms: number): void {
    if (ms === 0) this.#clogs.delete(`${from}>${to}`);
    else this.#clogs.set(`${from}>${to}`, ms);
  }

  /** Limits the bandwidth in one direction. Undefined ends the limit. */
  limit(from: string, to: string, bytesPerSecond: number | undefined): void {
    if (bytesPerSecond === undefined) this.#limits.delete(`${from}>${to}`);
    else this.#limits.set(`${from}>${to}`, { bytesPerMs: bytesPerSecond / 1000, freeAt: 0 });
  }

  #limitOf(from: string, to: string | undefined) {
    return this.#limits.size > 0 ? this.#limits.get(`${from}>${to}`) : undefined;
  }

  #transmit(from: string, to: string, bytes: number): number {
    const limit = this.#limitOf(from, to);
    if (!limit) return 0;
    // A larger chunk was sent before the limit began.
    limit.freeAt =
      Math.max(limit.freeAt, this.#time.now) + Math.min(bytes / limit.bytesPerMs, CHUNK_MS_MAX);
    return limit.freeAt;
  }

  /** Removes one end of each connection between two machines, without notice to the other end. */
  halfOpen(gone: string, other: string): void {
    for (const endpoint of this.#endpoints) {
      if (endpoint.machine !== gone || endpoint.peer?.machine !== other) continue;
      endpoint.vanish();
      endpoint.process.schedule('io', 0, () => endpoint.handler?.onClose('failed'));
    }
  }

  /** Divides the machines into sets that cannot reach each other in either direction. */
  partition(...sets: readonly (readonly string[])[]): void {
    for (const [i, set] of sets.entries()) {
      for (const other of sets.slice(i + 1)) {
        for (const a of set) {
          for (const b of other) {
            this.cut(a, b);
            this.cut(b, a);
          }
        }
      }
    }
  }

  /** Ends all cuts, additional latencies, limits of bandwidth and random faults. */
  heal(): void {
    this.#clogs.clear();
    this.#limits.clear();
    this.weather = FAIR;
    this.nameServer.faults.clear();
    for (const cut of [...this.#cuts.keys()]) {
      const [from, to] = cut.split('>') as [string, string];
      this.mend(from, to);
    }
  }

  /** The process has exited. Its connections close, and its addresses refuse new ones. */
  onKilled(process: SimProcess): void {
    this.#forget(process, (endpoint) => endpoint.abandon());
  }

  /** The machine has lost power. The others receive nothing more from it. */
  switchOff(machine: string, process: SimProcess): void {
    this.#off.add(machine);
    this.#forget(process, (endpoint) => endpoint.vanish());
  }

  /** The machine has power again. It answers data for its old connections with a reset. */
  switchOn(machine: string): void {
    if (!this.#off.delete(machine)) return;
    for (const endpoint of this.#endpointsOn.get(machine) ?? []) endpoint.peer?.pump(0);
  }

  #forget(process: SimProcess, end: (endpoint: Endpoint) => void): void {
    for (const [address, bound] of this.#bound) {
      if (bound.process === process) this.#bound.delete(address);
    }
    for (const endpoint of this.#endpointsOf.get(process) ?? []) {
      end(endpoint);
      // The other end would keep the whole node in memory.
      endpoint.handler = undefined;
    }
  }

  #listen(process: SimProcess, address: string, accept: Bound['accept']): Promise<Listener> {
    // Code of a process that has exited must not continue during this event.
    if (!process.isAlive) return new Promise(() => {});
    if (this.#bound.has(address)) return Promise.reject(new Error(`${address} is in use`));
    const bound: Bound = { process, accept, accepted: new Set() };
    this.#bound.set(address, bound);
    return Promise.resolve({
      address,
      close: () => {
        if (this.#bound.get(address) === bound) this.#bound.delete(address);
        for (const endpoint of bound.accepted) endpoint.close();
        return Promise.resolve();
      },
    });
  }

  #connect(
    machine: string,
    process: SimProcess,
    names: HostNames<string>,
    address: string,
    handler: ConnectionHandler,
  ): Connection {
    const client = this.#endpoint(machine, process);
    client.handler = handler;
    if (!process.isAlive) {
      client.vanish();
      return client;
    }
    const host = hostIn(address);
    names.resolve(host, ([found]) => {
      if (!client.isOpen) return;
      // Nothing listens at an address that the name has lost.
      if (found !== this.#machineOf(host)) client.endLocally(found ? 'refused' : 'failed', 0);
      else this.#knock(client, `${this.aliases.get(host) ?? host}:${portIn(address)}`, 0);
    });
    return client;
  }

  /** Sends a SYN. */
  #knock(client: Endpoint, address: string, tries: number): void {
    const machine = this.#machineOf(hostIn(address));
    this.#time.after(this.#latency(client.machine, machine), () => {
      if (!client.isOpen) return;
      const { isPassable } = this.#wire;
      if (!isPassable(client.machine, machine) || !isPassable(machine, client.machine)) {
        const wait = SYN_RETRY_MS * 2 ** tries;
        if (tries === SYN_RETRIES) client.endLocally('failed', wait);
        else this.#time.after(wait, () => this.#knock(client, address, tries + 1));
        return;
      }
      const bound = this.#bound.get(address);
      const back = this.#latency(machine, client.machine);
      if (!bound) client.endLocally('refused', back);
      else this.#open(client, machine, bound, this.#time.now + back);
    });
  }

  /** The kernel accepts connections also while the process is paused. */
  #open(client: Endpoint, machine: string, bound: Bound, openAt: number): void {
    const server = this.#endpoint(machine, bound.process);
    bound.accepted.add(server);
    bound.process.schedule('io', 0, () => {
      server.handler = bound.accept(server);
      server.handler.onOpen();
    });
    client.process.schedule('io', openAt - this.#time.now, () => {
      if (client.isOpen) client.handler?.onOpen();
    });
    server.join(client, openAt);
    client.join(server, this.#time.now);
  }

  #endpoint(machine: string, process: SimProcess): Endpoint {
    if (this.#endpoints.size >= this.#sweepAt) this.#sweep();
    const endpoint = new Endpoint(machine, process, this.#wire);
    this.#endpoints.add(endpoint);
    this.#endpointsOf.getOrInsert(process, new Set()).add(endpoint);
    this.#endpointsOn.getOrInsert(machine, new Set()).add(endpoint);
    return endpoint;
  }

  /** Forgets closed connections whenever the number of endpoints has doubled. */
  #sweep(): void {
    for (const old of this.#endpoints) {
      if (!isForgotten(old)) continue;
      this.#endpoints.delete(old);
      this.#endpointsOn.get(old.machine)?.delete(old);
      this.#endpointsOf.get(old.process)?.delete(old);
    }
    for (const { accepted } of this.#bound.values())
      for (const old of accepted) if (isForgotten(old)) accepted.delete(old);
    this.#sweepAt = 2 * this.#endpoints.size;
  }

  #latency(from: string, to: string): number {
    const [min, max] = this.latencyMs;
    if (from === to) return min;
    const { lossOnceIn, lossAt = from, tailOnceIn } = this.weather;
    let ms = this.#random.between(min, max);
    if (this.#clogs.size > 0) ms += this.#clogs.get(`${from}>${to}`) ?? 0;
    if (lossOnceIn > 0 && (lossAt === from || lossAt === to) && this.#random.once(lossOnceIn)) {
      this.counts.lost++;
      ms += this.#random.between(...RETRANSMISSION_MS);
    }
    if (tailOnceIn > 0 && this.#random.once(tailOnceIn)) {
      this.counts.tail++;
      ms += this.#random.between(...TAIL_MS);
    }
    return ms;
  }

  #split(whole: Uint8Array): readonly Uint8Array[] {
    const { corruptOnceIn } = this.weather;
    let bytes = whole;
    if (corruptOnceIn > 0 && whole.length > 0 && this.#random.once(corruptOnceIn)) {
      this.counts.corrupt++;
      bytes = whole.slice();
      const at = this.#random.below(bytes.length);
      bytes[at] = (bytes[at] as number) ^ (1 << this.#random.below(8));
    }
    if (bytes.length < 2 || !this.#random.once(SPLIT_ONCE_IN)) return [bytes];
    const at = 1 + this.#random.below(bytes.length - 1);
    return [bytes.subarray(0, at), bytes.subarray(at)];
  }

  #onArrival(from: Endpoint, to: Endpoint, bytes: Uint8Array): void {
    const { trace, now } = this.#time;
    trace.add(now, CHUNK_ARRIVED, to.process.id);
    trace.addBytes(bytes);
    const { resetOnceIn } = this.weather;
    if (resetOnceIn > 0 && this.#random.once(resetOnceIn)) {
      this.counts.reset++;
      breakConnection(from, to);
    }
    this.onArrival?.({
      from: from.machine,
      to: to.machine,
      bytes,
      breakConnection: () => breakConnection(from, to),
    });
  }
}

function inChunks(bytes: Uint8Array, size: number): Uint8Array[] {
  return Array.from({ length: Math.ceil(bytes.length / size) }, (_, i) =>
    bytes.subarray(i * size, (i + 1) * size),
  );
}

function breakConnection(from: Endpoint, to: Endpoint): void {
  from.endLocally('failed', 0);
  to.endLocally('failed', 0);
}

function isForgotten(endpoint: Endpoint): boolean {
  return !endpoint.isOpen && !(endpoint.peer?.isOpen ?? false);
}
