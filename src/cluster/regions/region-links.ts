import { backoffMs } from '../../base/budgets/index.ts';
import { MalformedError } from '../../base/bytes/index.ts';
import { type RegionFailure, type Regions, wait } from '../../base/ports/index.ts';
import {
  type ReplicaMember,
  recordWith,
  type Table,
  type TableReplication,
} from '../../state/controller/index.ts';
import { type ClusterClient, ControllerClient, newUuid } from '../router/index.ts';
import { type Feed, feedsOfTable } from './feeds.ts';
import {
  type Body,
  decodeResponse,
  encodeMessage,
  type Message,
  type Response,
  versionFor,
} from './messages.ts';
import { PeerClocks } from './peer-clocks.ts';
import { reportFor } from './reports.ts';
import { SendWindow } from './send-window.ts';
import { type SentChange, sentBytes } from './sent-changes.ts';

/** The backoff after a failed message. */
const BACKOFF_MS = 50;
const BACKOFF_MS_MAX = 2_000;

/** The failure and backoff state of a feed on this node. */
export interface FeedTrouble {
  readonly failure: Response | RegionFailure;
  readonly failures: number;
  /** The monotonic time of the next attempt. */
  readonly retryAt: number;
}

/** Sends the messages of this node to other regions, and acts on their responses. */
export class RegionLinks {
  /** Undefined if the node has no peers. */
  readonly regions: Regions | undefined;
  readonly clocks: PeerClocks;
  /** The number of jumps of those clocks that a restart has been announced for. */
  announcedJumps = 0;
  readonly windows = new Map<string, SendWindow>();
  readonly #client: ClusterClient;
  readonly #troubles = new Map<number, FeedTrouble>();

  constructor(client: ClusterClient, regions: Regions | undefined) {
    this.#client = client;
    this.regions = regions;
    this.clocks = new PeerClocks(client.clock);
  }

  /** Undefined unless the last message of the feed has failed. */
  troubleOf(feed: number): FeedTrouble | undefined {
    return this.#troubles.get(feed);
  }

  /** Whether this region may have lost changes that it has confirmed, and has not told its peers yet. */
  get hasMissedTime(): boolean {
    return this.clocks.jumps > this.announcedJumps;
  }

  /** Resolves when the next message of a feed is due. */
  async whenDue(feed: number): Promise<void> {
    const { clock } = this.#client;
    const ms = (this.#troubles.get(feed)?.retryAt ?? 0) - clock.monotonic();
    if (this.#troubles.has(feed) && ms > 0) await wait(clock, ms);
  }

  /**
   * Waits for room in the peer's window, and sends the batch that `read` returns for that size. Resolves with the batch once it is confirmed.
   * An empty one is not sent.
   */
  async sendBatch<Batch extends { readonly changes: readonly SentChange[] }>(
    feed: Feed,
    read: (bytes: number) => Promise<Batch | undefined>,
  ): Promise<Batch | undefined> {
    const { clock } = this.#client;
    const { region, uuid: to, feed: id } = feed.peer;
    const window = this.windows.getOrInsertComputed(region, () => new SendWindow(clock));
    const room = await window.reserve(this.#troubles.has(id));
    try {
      const batch = await read(room.bytes);
      if (!batch?.changes.length) return batch;
      room.fill(batch.changes.reduce((sum, change) => sum + sentBytes(change), 0));
      const sentAt = clock.monotonic() + (this.regions?.local?.delayMs ?? 0);
      if (!(await this.send(feed, { kind: 'changes', to }, batch.changes))) return undefined;
      room.confirmed(clock.monotonic() - sentAt);
      return batch;
    } finally {
      room.release();
    }
  }

  /** Reads the peer's clock, and the timestamp of its setting for time to live. */
  askStatus({ table, replication, peer }: Feed): Promise<Response | RegionFailure> {
    return this.request(peer.region, table, replication, { kind: 'status', to: peer.uuid });
  }

  /** Sends a message to the peer of a feed. Resolves with whether it has taken effect. A peer that is gone is removed. */
  async send(
    { table, replication, peer }: Feed,
    body: Body,
    changes: readonly SentChange[] = [],
  ): Promise<boolean> {
    const response = await this.request(peer.region, table, replication, body, changes);
    if (response.kind === 'done') {
      this.#troubles.delete(peer.feed);
      return true;
    }
    if (response.kind === 'unreachable') this.windows.get(peer.region)?.restart();
    const failures = this.#troubles.get(peer.feed)?.failures ?? 0;
    const retryAt =
      this.#client.clock.monotonic() + backoffMs(failures, BACKOFF_MS, BACKOFF_MS_MAX);
    this.#troubles.set(peer.feed, { failure: response, failures: failures + 1, retryAt });
    const removed =
      response.kind === 'gone' ? peer.uuid : response.kind === 'removed' ? table.uuid : undefined;
    // The member may have begun to leave while the message was in flight.
    const map = removed === undefined ? undefined : await this.#client.refreshMap();
    const member =
      map &&
      recordWith(map.tables, table.id)?.replication?.members.find(({ uuid }) => uuid === removed);
    if (!member) return false;
    const isCutShort = member.uuid === table.uuid && member.isDeleting === true;
    await this.changeMembers(
      table,
      replication,
      [{ ...member, state: 'removed' }],
      member.state !== 'leaving' || isCutShort,
    );
    return false;
  }

  /**
   * Announces to a table's former peers that this region has left. Peers that miss the announcement find out from the response to their
   * next message.
   */
  announceRemoval(table: Table): void {
    for (const feed of feedsOfTable(table)) {
      const members = feed.replication.members.map(
        (one): ReplicaMember => (one.uuid === table.uuid ? { ...one, state: 'removed' } : one),
      );
      const replication = { ...feed.replication, members };
      void this.request(feed.peer.region, table, replication, reportFor({ ...feed, replication }));
    }
  }

  changeMembers(
    { id: table, uuid }: Table,
    { id, members: known }: TableReplication,
    members: readonly ReplicaMember[],
    isLoss = false,
  ) {
    const client = this.#client;
    const region = known.find((member) => member.uuid === uuid)?.region ?? '';
    const command = {
      kind: 'change-members',
      request: newUuid(client.random),
      table,
      id,
      region,
      members,
      isLoss,
    } as const;
    return new ControllerClient(client).command({ ...command, time: client.timeOfDay() });
  }

  async request(
    receiver: string,
    { uuid: from, spec }: Table,
    { id, sponsor, members }: TableReplication,
    body: Body,
    changes: readonly SentChange[] = [],
  ): Promise<Response | RegionFailure> {
    const { regions } = this;
    if (!regions?.peers.includes(receiver))
      return {
        kind: 'unreachable',
        reason: `${receiver} is not among the peers of this node`,
        isUnserved: true,
      };
    const { region: sender, restartedAt } = members.find(({ uuid }) => uuid === from) ?? {};
    if (sender !== regions.own)
      return {
        kind: 'unreachable',
        reason: `the table belongs to the region ${sender}, and this node to ${regions.own}`,
        isUnserved: true,
      };
    const address = { sender, receiver, table: spec.name, id, from, sponsor, restartedAt };
    return this.#exchange(regions, { version: versionFor(body), address, body, changes });
  }

  async #exchange(regions: Regions, message: Message): Promise<Response | RegionFailure> {
    const { receiver } = message.address;
    const sentAt = this.#client.clock.monotonic();
    const received = await regions.send(receiver, encodeMessage(message));
    try {
      const response = received instanceof Uint8Array ? decodeResponse(received) : received;
      if (response.time !== undefined) this.clocks.record(receiver, response.time, sentAt);
      return response;
    } catch (error) {
      if (error instanceof MalformedError) return { kind: 'unreachable', reason: error.message };
      throw error;
    }
  }
}

/** Whether a message keeps failing in this way until an operator acts. */
export function needsOperator(failure: Response | RegionFailure): boolean {
  return failure.kind === 'invalid' || failure.kind === 'refused' || 'isUnserved' in failure;
}
