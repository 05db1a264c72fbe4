import { once } from 'node:events';
import { createServer, type Server, type Socket } from 'node:net';
import { Fence } from '../../../cluster/router/index.ts';
import { splitAddress } from '../../../platform/system/index.ts';
import { BACKLOG, drainAcceptQueue } from '../../../server/http/index.ts';
import type { Child } from './child.ts';
import { hostTime, type PortName } from './messages.ts';

/** A connection that a process has not confirmed after this many heartbeats is abandoned. It may have had no file descriptor for it. */
const CONFIRM_TICKS = 10;

export type ConnectionTarget = Pick<Child, 'rank' | 'send'>;

interface AcceptedSocket {
  readonly socket: Socket;
  readonly acceptedAt: number;
}

interface Offer extends AcceptedSocket {
  readonly id: number;
  ticks: number;
}

/**
 * Listens on a port for all processes of a host, and hands each connection to one of them, in turn among those that are ready (O3). It
 * never reads from a socket, and has no part in a connection afterwards.
 *
 * A process gets its next connection only when it has confirmed the last one, so that one which is stalled keeps at most one waiting.
 * With SO_REUSEPORT, the kernel would not know which processes are ready.
 */
export class Distributor {
  readonly #port: PortName;
  readonly #takers: () => readonly ConnectionTarget[];
  readonly #server: Server;
  readonly #waiting: AcceptedSocket[] = [];
  readonly #offers = new Map<ConnectionTarget, Offer>();
  /** Processes that are closing their listeners, and whether they have been told that nothing more will come. */
  readonly #leaving = new Map<ConnectionTarget, boolean>();
  readonly #fence = new Fence(hostTime);
  /** The number of calls of {@link dropWaiting} that are in progress. */
  #dropping = 0;
  #accepted = 0;
  #offered = 0;
  #turn = 0;
  #isEnding = false;
  #isClosing = false;

  /** `takers` returns the processes that run. A connection is closed if `waitingMax` others have no process yet. */
  constructor(port: PortName, takers: () => readonly ConnectionTarget[], waitingMax: number) {
    this.#port = port;
    this.#takers = takers;
    this.#server = createServer({ pauseOnConnect: true }, (socket) => {
      socket.on('error', () => {});
      this.#accepted++;
      // The time is read first, so that the process which gets the connection notices a freeze after the check.
      const acceptedAt = hostTime();
      this.#fence.check();
      if (this.#dropping > 0) socket.destroy();
      else this.#waiting.push({ socket, acceptedAt });
      this.distribute();
    });
    this.#server.maxConnections = waitingMax;
    this.#server.on('drop', () => this.#accepted++);
    this.#fence.onRaised(() => void this.dropWaiting());
  }

  /** Closes the connections that have no process yet, including those in the kernel, since they may have waited through a freeze (S9). */
  async dropWaiting(): Promise<void> {
    this.#dropping++;
    for (const { socket } of this.#waiting.splice(0)) socket.destroy();
    await drainAcceptQueue(() => this.#accepted);
    this.#dropping--;
  }

  /** Resolves with the port that was taken. Later errors go to `onError`, and the listener keeps running. */
  async listen(address: string, onError: (error: Error) => void): Promise<number> {
    await once(this.#server.listen({ ...splitAddress(address), backlog: BACKLOG }), 'listening');
    this.#server.on('error', onError);
    return (this.#server.address() as { port: number }).port;
  }

  /** No process will be started any more. The port closes when the last one withdraws. */
  end(): void {
    this.#isEnding = true;
    this.distribute();
  }

  onTaken(taker: ConnectionTarget, id: number): void {
    const offer = this.#offers.get(taker);
    if (offer?.id !== id) return;
    this.#offers.delete(taker);
    offer.socket.destroy();
    this.distribute();
  }

  onWithdraw(taker: ConnectionTarget): void {
    this.#leaving.set(taker, false);
    this.distribute();
  }

  /** A process confirms a connection before it reads from it, so that another one can take what it has not confirmed. */
  onExit(taker: ConnectionTarget): void {
    const offer = this.#offers.get(taker);
    if (offer) this.#waiting.unshift(offer);
    this.#offers.delete(taker);
    this.#leaving.delete(taker);
    this.distribute();
  }

  /** Must be called once for each heartbeat. */
  tick(): void {
    this.#fence.check();
    for (const [taker, offer] of this.#offers) {
      if (++offer.ticks >= CONFIRM_TICKS) this.onTaken(taker, offer.id);
    }
    this.distribute();
  }

  /** Must also be called when the rank of a process has changed. */
  distribute(): void {
    const open = this.#takers().filter((taker) => taker.rank > 0 && !this.#leaving.get(taker));
    const staying = open.filter((taker) => !this.#leaving.has(taker));
    const mustClose = staying.length === 0 && this.#isEnding && this.#server.listening;
    if (mustClose) void this.#close();
    // The last processes answer the connections that were accepted already. Without any, clients should try another host at once.
    this.#offerTo(staying.length > 0 ? staying : open);
    if (open.length === 0) for (const { socket } of this.#waiting.splice(0)) socket.destroy();
    if (mustClose || (staying.length === 0 && this.#waiting.length > 0)) return;
    for (const [taker, isTold] of this.#leaving) {
      if (isTold || this.#offers.has(taker)) continue;
      this.#leaving.set(taker, true);
      taker.send({ kind: 'withdrawn', port: this.#port });
    }
  }

  /** Connections that wait in the kernel would be reset. */
  async #close(): Promise<void> {
    if (this.#isClosing) return;
    this.#isClosing = true;
    await drainAcceptQueue(() => this.#accepted);
    this.#server.close();
    this.distribute();
  }

  #offerTo(takers: readonly ConnectionTarget[]): void {
    const highest = Math.max(...takers.map(({ rank }) => rank));
    const best = takers.filter(({ rank }) => rank === highest);
    for (let asked = 0; asked < best.length && this.#waiting.length > 0; asked++) {
      const taker = best[this.#turn++ % best.length] as ConnectionTarget;
      if (this.#offers.has(taker)) continue;
      const { socket, acceptedAt } = this.#waiting.shift() as AcceptedSocket;
      const id = ++this.#offered;
      this.#offers.set(taker, { id, socket, acceptedAt, ticks: 0 });
      const hasMore = this.#waiting.length >= best.length;
      taker.send({ kind: 'connection', port: this.#port, id, hasMore, acceptedAt }, socket);
    }
  }
}
