/**
 * The model of a host with one core. The product's code runs unchanged, and this file decides how much virtual time it takes.
 *
 * **The event loop** is that of Node.js. A turn handles all events that are ready, and then the callbacks for its end. Nothing else is handled
 * until the time of this work has passed. A frame or a response leaves when the work before it is done. Batches therefore form as they do
 * on a real node: from what arrives while it is busy.
 *
 * **The costs** are in {@link COSTS}. They were taken on one machine (Intel Xeon, 2.6 GHz, Node.js 20), with items of 256 bytes:
 *
 * - `npm run bench -- --profile --connections 256` gave 56 µs for a consistent read and 165 µs for a write, over all threads of three nodes.
 *   `request` and `entry` are set so that three simulated nodes need about the same. The benchmark prints what they need. The division
 *   between `request`, `serve` and `entry` is an estimate.
 * - `wire-costs.ts` gave 8.5 µs for a frame and 4.3 µs for a request with its response, for both sides together. That loop has warm caches. In
 *   the profile of a real node, the same calls to sockets take twice as long, so the model doubles both figures. While other work loaded
 *   the machine, the same loop gave 21 and 9.1 µs.
 * - `diskWrite` and `turn` are estimates.
 *
 * **What the model leaves out.** Costs do not depend on the size of a message, of the map or of the heap, and there are no pauses for garbage
 * collection. The threads of the log and the engine share the one core. The network has no limit of bandwidth. A frame over a real network
 * card or with TLS costs more than on loopback: `--frame` shows the effect.
 */
import type { ByteReader } from '../../src/base/bytes/index.ts';
import type { Connection, ConnectionHandler, Network } from '../../src/base/ports/index.ts';
import type * as FrameModule from '../../src/cluster/wire/frame.ts';
import type { Machine, SimProcess, VirtualTime, World } from '../../src/sim/index.ts';
import { built } from './product.ts';

const { FrameReader } = await built<typeof FrameModule>('cluster/wire', 'frame');

/** Processor time in microseconds. */
export const COSTS = {
  /** A client's request on the node that receives it: its socket, HTTP, JSON and the router. */
  request: 44,
  /** A read or a proposal on the node whose replica takes it. */
  serve: 10,
  /** An entry of a group's log, on each replica: checksums, applying it, and its share of a flush. */
  entry: 32,
  /** A write to the log or to the engine, whatever its size. */
  diskWrite: 60,
  /** A frame, for both sides together. The sender has {@link SENDER_SHARE} of it, since it runs most of the kernel's TCP. */
  frame: 17,
  /** A message in a frame, on each side: a request, a response or a message of Raft. */
  message: 2.2,
  /** A turn of the event loop. */
  turn: 3,
};

export type Costs = typeof COSTS;

const SENDER_SHARE = 2 / 3;
/** The first bytes of a message that asks a data group (`wire/link.ts`, `node/data/group-requests.ts`). */
const [REQUEST, GROUP_SERVICE] = [6, 1];

export class Host {
  /** The time for which the core has worked, in milliseconds. */
  busyMs = 0;
  sentFrames = 0;
  readonly #time: VirtualTime;
  readonly #process: SimProcess;
  readonly #prices: { readonly costs: Costs | undefined };
  /** The work that was done at this moment, and whose time has yet to pass. */
  #owedMs = 0;
  #isTurning = false;
  #atEnd: (() => void)[] = [];

  constructor(
    time: VirtualTime,
    process: SimProcess,
    prices: { readonly costs: Costs | undefined },
  ) {
    this.#time = time;
    this.#process = process;
    this.#prices = prices;
    process.busyMs = () => this.#owedMs;
    process.onRun = () => this.#beginTurn();
    process.clock.endOfTurn = (callback, turns = 1) => {
      this.#atEnd.push(turns === 1 ? callback : () => this.#atEnd.push(callback));
      this.#beginTurn();
    };
  }

  work(kind: keyof Costs, times = 1): void {
    const ms = ((this.#prices.costs?.[kind] ?? 0) * times) / 1000;
    this.#owedMs += ms;
    this.busyMs += ms;
    this.#beginTurn();
  }

  /** Calls back `delayMs` after the work so far is done. */
  afterWork(delayMs: number, callback: () => void): void {
    this.#time.after(this.#owedMs + delayMs, callback);
  }

  /** Returns the same network, but frames and their messages cost time. */
  charged({ listen, connect }: Network): Network {
    return {
      listen: (address, accept) =>
        listen(address, (connection) => this.#receiving(accept(this.#sending(connection)))),
      connect: (address, handler) => this.#sending(connect(address, this.#receiving(handler))),
    };
  }

  #sending(connection: Connection): Connection {
    const reader = new FrameReader();
    const onFrame = ({ messages }: FrameModule.Frame) => {
      this.sentFrames++;
      this.work('frame', SENDER_SHARE);
      this.work('message', messages.length);
    };
    return {
      get bufferedBytes() {
        return connection.bufferedBytes;
      },
      send: (chunks) => {
        for (const chunk of chunks) reader.read(chunk, onFrame);
        this.afterWork(0, () => connection.send(chunks));
      },
      pause: () => connection.pause(),
      resume: () => connection.resume(),
      close: () => this.afterWork(0, () => connection.close()),
    };
  }

  #receiving(handler: ConnectionHandler): ConnectionHandler {
    const reader = new FrameReader();
    const onFrame = ({ messages }: FrameModule.Frame) => {
      this.work('frame', 1 - SENDER_SHARE);
      this.work('message', messages.length);
      for (const message of messages) if (asksGroup(message)) this.work('serve');
    };
    return {
      ...handler,
      onData: (chunk) => {
        reader.read(chunk, onFrame);
        handler.onData(chunk);
      },
    };
  }

  #beginTurn(): void {
    if (this.#isTurning) return;
    this.#isTurning = true;
    this.work('turn');
    // By then, all events that are ready at this moment have been handled.
    this.#time.endOfTurn(this.#process, () => {
      this.#process.pause();
      this.#endTurn(this.#atEnd.splice(0));
    });
  }

  /** Runs the callbacks one after the other, each with its microtasks, and lets the time of all work pass. Events wait meanwhile. */
  #endTurn(callbacks: (() => void)[]): void {
    const callback = callbacks.shift();
    this.#time.after(callback ? 0 : this.#owedMs, () => {
      if (callback) {
        callback();
        this.#time.after(0, () => this.#endTurn(callbacks));
        return;
      }
      this.#owedMs = 0;
      this.#isTurning = false;
      this.#process.resume();
      if (this.#atEnd.length > 0) this.#beginTurn();
    });
  }
}

function asksGroup(message: ByteReader): boolean {
  if (message.u8() !== REQUEST) return false;
  message.varint();
  return message.u8() === GROUP_SERVICE;
}

/** Puts each node of a world on a host of its own. It must be created before the nodes start. */
export class Hosts {
  /** Work takes no time while this is undefined. */
  costs: Costs | undefined;
  readonly #hosts = new Map<string, Host>();

  constructor({ network, time }: World) {
    const on = network.on.bind(network);
    network.on = (name, process) => {
      const host = new Host(time, process, this);
      this.#hosts.set(name, host);
      return host.charged(on(name, process));
    };
  }

  of({ name }: Machine): Host {
    const host = this.#hosts.get(name);
    if (!host) throw new Error(`${name} was not started`);
    return host;
  }

  /** Charges the work of a running node that does not show in its frames. */
  watch(machine: Machine): void {
    const { node, name } = machine;
    if (!node) throw new Error(`${name} does not run`);
    const host = this.of(machine);
    const applied = new Map<number, number>();
    node.watcher = {
      onMessage: () => {},
      onReplica: () => {},
      onApplied: ({ id, state: { appliedIndex } }) => {
        host.work('entry', appliedIndex - (applied.get(id) ?? appliedIndex));
        applied.set(id, appliedIndex);
      },
    };
    machine.onStep = (_, takesMs) => {
      if (takesMs !== 'done') host.work('diskWrite');
    };
    const askGroup = node.askGroup.bind(node);
    node.askGroup = (to, request, timeoutMs) => {
      if (to === name) host.work('serve');
      return askGroup(to, request, timeoutMs);
    };
  }
}
