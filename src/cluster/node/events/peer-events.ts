import type { EventLog, EventName } from '../../../base/monitor/index.ts';
import type { Clock } from '../../../base/ports/index.ts';
import { LEADERLESS_MS } from '../../../base/timing/index.ts';
import type { MemberRecord, NodeName } from '../../../state/controller/index.ts';
import type { ClosedLink, Hello, Peers } from '../../wire/index.ts';
import { nodesByName } from '../lists/node-lists.ts';
import { secondsText } from '../lists/phrases.ts';

/** Nodes that are started or stopped together may be this far apart, in milliseconds, before a warning is logged. */
export const ABSENCE_MS = 3 * LEADERLESS_MS;

interface Peer {
  /** `awaited`: it has never been connected. `left`: the link was closed on purpose. `down`: its process is gone. */
  state: 'awaited' | 'up' | 'suspect' | 'lost' | 'down' | 'left';
  /** When it was last up, or became known, by the monotonic clock. */
  since: number;
  run?: string | undefined;
  isFull?: boolean;
  isSick?: boolean;
  /** Why the last handshake has failed. It fails in the same way with each dial. */
  failure?: string | undefined;
}

export interface PeerEventsOptions {
  readonly self: NodeName;
  readonly clock: Clock;
  readonly events: EventLog;
  readonly peers: Pick<Peers, 'version' | 'isUp' | 'isSuspect' | 'isSick' | 'diskState' | 'missed'>;
  /** The members of the cluster, with their addresses for nodes. */
  readonly members: () => readonly MemberRecord[];
}

/** Logs what happens to the links of this node, and the faults that its peers report, whose own logs may be on a failing disk (O4). */
export class PeerEvents {
  readonly #options: PeerEventsOptions;
  readonly #peers = new Map<NodeName, Peer>();
  /** Like `Peer.failure`, for all connections that are not from a member. */
  readonly #strangers: Pick<Peer, 'failure'> = {};
  /** The peers are examined only when they or their links have changed, or when an awaited one is overdue. */
  #examined: { readonly all: object; readonly version: number; readonly until: number } | undefined;

  constructor(options: PeerEventsOptions) {
    this.#options = options;
  }

  /** Whether a warning about the link to the peer has been logged, and still holds. */
  hasFailed(name: NodeName): boolean {
    const state = this.#peers.get(name)?.state;
    return state === 'suspect' || state === 'lost' || state === 'down';
  }

  onUp({ name, run }: Hello): void {
    const peer = this.#peerOf(name);
    if (peer.run === undefined && peer.state !== 'up') {
      this.#change(name, 'up', 'peer-connected', `${name} is connected`);
    } else if (peer.state !== 'up' || peer.run !== (run ?? '')) {
      this.#onBack(name, peer.run === (run ?? '') ? '' : ', as a new process');
    }
    peer.run = run ?? '';
    peer.failure = undefined;
  }

  onSuspect(name: NodeName, reason: string): void {
    if (this.#peers.get(name)?.state !== 'up') return;
    this.#change(name, 'suspect', 'peer-suspect', `${name} is suspect: ${reason}`);
  }

  /** No process listens at the address of the peer. */
  onRefused(name: NodeName): void {
    if (this.#peers.get(name)?.state !== 'lost') return;
    this.#change(name, 'down', 'peer-down', `${name} is down: no process listens at its address`);
  }

  onClosed({ peer: name, role, cause, isPlanned }: ClosedLink): void {
    if (name === undefined || role !== 'main') {
      this.#onOtherClosed(name, role, cause);
    } else if (isPlanned || !this.#isMember(name)) {
      this.#change(name, 'left', 'peer-left', `the connection to ${name} is closed: ${cause}`);
    } else {
      this.#change(name, 'lost', 'peer-lost', `lost the connection to ${name}: ${cause}`);
    }
  }

  tick(): void {
    const { self, clock, peers, members } = this.#options;
    const all = members();
    const { version } = peers;
    const last = this.#examined;
    if (last?.all === all && last.version === version && clock.monotonic() < last.until) return;
    const examined = { all, version, until: Number.POSITIVE_INFINITY };
    this.#examined = examined;
    for (const { name, peer: address } of all) {
      if (name === self) continue;
      const peer = this.#peerOf(name);
      if (peers.isUp(name)) {
        if (peer.state === 'suspect' && !peers.isSuspect(name)) this.#onBack(name, '');
        this.#followReports(name, peer);
        continue;
      }
      const ms = clock.monotonic() - peer.since;
      if (peer.state !== 'awaited') continue;
      examined.until = Math.min(examined.until, peer.since + ABSENCE_MS);
      if (ms < ABSENCE_MS) continue;
      const reason = peers.missed(address) ?? 'it does not answer';
      const message = `${name} has not been reached for ${secondsText(ms)} at ${address}: ${reason}`;
      this.#change(name, 'down', 'peer-down', message);
    }
    if (this.#peers.size < all.length) return;
    const names = nodesByName(all);
    for (const [name, { state }] of this.#peers) {
      if (!names.has(name) && state !== 'up' && state !== 'suspect') this.#peers.delete(name);
    }
  }

  #onOtherClosed(name: NodeName | undefined, role: ClosedLink['role'], cause: string): void {
    const peer = name === undefined ? undefined : this.#peers.get(name);
    if (role === 'handshake') {
      const known = peer ?? this.#strangers;
      if (known.failure === cause) return;
      known.failure = cause;
    }
    const what = {
      main: 'the connection',
      replaced: 'an older connection',
      bulk: 'a connection for large messages',
      handshake: 'a new connection',
    }[role];
    const message = `${what} to ${name ?? 'an unknown process'} is closed: ${cause}`;
    this.#options.events.record('link-closed', message, {
      fields: name === undefined ? {} : { peer: name },
      subject: peer ? `links to ${name}` : 'links to strangers',
    });
  }

  #followReports(name: NodeName, peer: Peer): void {
    const { events, peers } = this.#options;
    const [isFull, isSick] = [peers.diskState(name) === 'full', peers.isSick(name)];
    if (isFull !== (peer.isFull ?? false)) {
      const message = isFull
        ? `${name} reports that its disk is full`
        : `${name} reports that its disk has room again`;
      const options = { fields: { peer: name }, subject: `disk of ${name}` };
      events.record(isFull ? 'peer-disk-full' : 'peer-disk-freed', message, options);
    }
    if (isSick !== (peer.isSick ?? false)) {
      const message = isSick
        ? `${name} reports that it is sick: its own log says why`
        : `${name} is no longer sick`;
      const options = { fields: { peer: name }, subject: `sickness of ${name}` };
      events.record(isSick ? 'peer-sick' : 'peer-recovered', message, options);
    }
    peer.isFull = isFull;
    peer.isSick = isSick;
  }

  #onBack(name: NodeName, remark: string): void {
    const { state, since } = this.#peerOf(name);
    const away =
      state === 'up' ? '' : ` after ${secondsText(this.#options.clock.monotonic() - since)}`;
    this.#change(name, 'up', 'peer-back', `${name} is back${away}${remark}`);
  }

  #change(name: NodeName, state: Peer['state'], event: EventName, message: string): void {
    const { clock, events } = this.#options;
    const peer = this.#peerOf(name);
    if (peer.state === 'up') peer.since = clock.monotonic();
    peer.state = state;
    events.record(event, message, { fields: { peer: name }, subject: `peer ${name}` });
  }

  #peerOf(name: NodeName): Peer {
    const awaited = (): Peer => ({ state: 'awaited', since: this.#options.clock.monotonic() });
    return this.#peers.getOrInsertComputed(name, awaited);
  }

  #isMember(name: NodeName): boolean {
    return nodesByName(this.#options.members()).has(name);
  }
}
