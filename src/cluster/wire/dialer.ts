import { backoffMs } from '../../base/budgets/index.ts';
import type { Connection, Timer } from '../../base/ports/index.ts';
import { KEEP_ALIVE_MS } from '../../base/timing/index.ts';
import type { AddressBook } from './address-book.ts';
import { type Calls, isSameProcess } from './calls.ts';
import type { Hello } from './hello.ts';
import type { Link } from './link.ts';
import type { PeersOptions } from './peers-options.ts';

const MISSED = {
  refused: 'no process listens there',
  failed: 'it cannot be reached',
  closed: 'it does not answer',
  handshake: 'TLS with it fails',
} as const;
const NO_HELLO = 'what listens there is not the --peer address of a node';
const REDIAL_MIN_MS = 100;
const REDIAL_MAX_MS = 1_000;
/**
 * A connection that is not open after this long is abandoned, in milliseconds. The kernel would try for two minutes with longer and
 * longer pauses, and would notice late that the network works again.
 */
const DIAL_TIMEOUT_MS = 2_000;

/** The owner of the links. */
export interface DialerHost {
  isClosed(): boolean;
  /** Whether the peer has a main link, even a silent one. */
  hasLink(name: string): boolean;
  /** Undefined unless the peer is up. */
  hello(name: string): Hello | undefined;
  /** `name` is undefined for a call, whose link is closed unless `isWanted` accepts the hello. */
  makeLink(
    connection: Connection,
    name: string | undefined,
    isWanted?: (hello: Hello) => boolean,
  ): Link;
  /** A dial has opened no connection. */
  onDown(name: string, refused: boolean): void;
}

/**
 * Opens main connections. In each pair, the node whose name sorts first dials, and does so again after a backoff. A node that loses the
 * connection tests at once whether the process still exists.
 */
export class Dialer {
  readonly #options: PeersOptions;
  readonly #addresses: AddressBook;
  readonly #calls: Calls;
  readonly #host: DialerHost;
  /** The peers with a dial that has not opened a connection and heard a hello yet. */
  readonly #dialing = new Set<string>();
  readonly #redials = new Map<string, number>();
  /** The number of attempts since a peer was last connected. Each attempt uses the next known address. */
  readonly #tries = new Map<string, number>();
  readonly #missed = new Map<string, string>();

  constructor(options: PeersOptions, addresses: AddressBook, calls: Calls, host: DialerHost) {
    this.#options = options;
    this.#addresses = addresses;
    this.#calls = calls;
    this.#host = host;
  }

  /** See `Peers.call`. */
  call(address: string): void {
    if (!this.#host.isClosed()) this.#connect(address, undefined);
  }

  /** Dials a peer that should dial this node itself. */
  callOn(name: string): void {
    if (!this.#dials(name) && !this.#dialing.has(name)) this.#dial(name);
  }

  /** Why the last dial of this address reached no node. */
  missed(address: string): string | undefined {
    return this.#missed.get(address);
  }

  /** Whether the last dial of this address reached a process, which did not say who it is. */
  isUnknownAt(address: string): boolean {
    const reason = this.missed(address);
    return reason === NO_HELLO || reason === MISSED.handshake;
  }

  /** A peer without a link is new, or has moved. */
  onNewAddress(name: string): void {
    if (this.#dials(name)) this.#dial(name);
  }

  onConnected(name: string): void {
    this.#dialing.delete(name);
    this.#redials.delete(name);
    this.#tries.delete(name);
  }

  /** The next dial of the peer waits for the longest backoff. */
  slowDown(name: string): void {
    this.#redials.set(name, REDIAL_MAX_MS / REDIAL_MIN_MS);
  }

  /** The link to a peer is lost, or could not be opened. */
  onDown(name: string, refused: boolean): void {
    // The node that dials does so only after a pause, for which the election of new leaders should not wait.
    if (!refused && !this.#redials.has(name)) this.#knock(name);
    if (this.#dials(name)) this.#redial(name);
  }

  #dials(name: string): boolean {
    return this.#options.self < name;
  }

  #dial(name: string): void {
    const tries = this.#tries.get(name) ?? 0;
    const address = this.#addresses.placeOf(name, tries);
    if (this.#host.isClosed() || address === undefined) return;
    this.#tries.set(name, tries + 1);
    this.#dialing.add(name);
    this.#connect(address, name);
  }

  #redial(name: string): void {
    if (this.#host.isClosed()) return;
    const failures = this.#redials.get(name) ?? 0;
    this.#redials.set(name, failures + 1);
    const ceiling = backoffMs(failures, REDIAL_MIN_MS, REDIAL_MAX_MS);
    const delay = ceiling * (0.5 + this.#options.random.uint32() / 0x2_0000_0000);
    this.#options.clock.after(delay, () => {
      if (!this.#host.hasLink(name)) this.#dial(name);
    });
  }

  #connect(address: string, name: string | undefined): void {
    const { clock, network } = this.#options;
    let link: Link | undefined;
    let greeting: Timer | undefined;
    let isRedundant = false;
    const sendHello = () => {
      greeting?.cancel();
      greeting = undefined;
      link?.sendHello(this.#options.hello());
    };
    // A hello would replace the connection that the other side has, so a call first hears who answers.
    const isWanted = (hello: Hello) => {
      this.#calls.onAnswer(address, hello);
      const isSelf = hello.name === this.#options.self;
      if (!greeting && !isSelf) return true;
      isRedundant = isSameProcess(
        hello,
        isSelf ? this.#options.hello() : this.#host.hello(hello.name),
      );
      if (!isRedundant && greeting) sendHello();
      return !isRedundant;
    };
    this.#missed.delete(address);
    const connection = network.connect(address, {
      onOpen: () => {
        timeout.cancel();
        link = this.#host.makeLink(connection, name, name === undefined ? isWanted : undefined);
        if (name !== undefined) sendHello();
        // A listener that also takes TLS says nothing before it has read a byte.
        else greeting = clock.after(KEEP_ALIVE_MS, sendHello);
      },
      onData: (chunk) => link?.onData(chunk),
      onClose: (reason) => {
        timeout.cancel();
        greeting?.cancel();
        if (name !== undefined && !link?.peer) this.#dialing.delete(name);
        if (!link?.peer && !isRedundant)
          this.#missed.set(address, link ? NO_HELLO : MISSED[reason]);
        if (link) link.onClose(reason);
        else if (name !== undefined) this.#host.onDown(name, reason === 'refused');
      },
    });
    const timeout = clock.after(DIAL_TIMEOUT_MS, () => {
      // The dial timeout has already served as backoff, and more would only prolong a partition.
      if (name !== undefined && this.#dials(name)) this.#redials.set(name, 0);
      connection.close();
    });
  }

  /** Connects to a peer only to find out whether its process exists. One that is dying may close its listener after its connections. */
  #knock(name: string, isFirst = true): void {
    const address = this.#addresses.placeOf(name);
    if (address === undefined) return;
    const { clock, network } = this.#options;
    const again = () => {
      if (!isFirst) return;
      isFirst = false;
      clock.after(REDIAL_MIN_MS, () => {
        if (!this.#host.hello(name) && !this.#host.isClosed()) this.#knock(name, false);
      });
    };
    const connection = network.connect(address, {
      onOpen: () => {
        again();
        connection.close();
      },
      onData: () => {},
      onClose: (reason) => {
        timeout.cancel();
        if (reason === 'refused' && !this.#host.hello(name) && !this.#host.isClosed()) {
          this.#options.handler.onDown(name, true);
        } else if (reason === 'failed' || reason === 'handshake') again();
      },
    });
    const timeout = clock.after(DIAL_TIMEOUT_MS, () => connection.close());
  }
}
