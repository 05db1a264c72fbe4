import { backoffMs } from '../../base/budgets/index.ts';
import { MalformedError } from '../../base/bytes/index.ts';
import { type RegionFailure, type Regions, wait } from '../../base/ports/index.ts';
import type { ReplicaMember, Table, TableReplication } from '../../state/controller/index.ts';
import { type ClusterClient, ControllerClient, newUuid } from '../router/index.ts';
import { type Feed, feedsOfTable } from './feeds.ts';
import { type Body, decodeResponse, encodeMessage, type Response } from './messages.ts';
import { reportFor } from './reports.ts';
import type { SentChange } from './sent-changes.ts';

/** The pauses before a message follows one that has failed, in milliseconds. */
const BACKOFF_MS = 50;
const BACKOFF_MS_MAX = 2_000;

/** How the last messages of a feed have fared on this node. */
export interface Trouble {
  readonly failure: Response | RegionFailure;
  readonly failures: number;
  /** By the monotonic clock. */
  readonly retryAt: number;
}

/** Sends the messages of this node to other regions, and draws the consequences of their responses. */
export class RegionLinks {
  /** Undefined if the node has no peers. */
  readonly regions: Regions | undefined;
  readonly #client: ClusterClient;
  readonly #troubles = new Map<number, Trouble>();
  readonly #skews = new Map<string, number>();

  constructor(client: ClusterClient, regions: Regions | undefined) {
    this.#client = client;
    this.regions = regions;
  }

  /** Undefined unless the last message of the feed has failed. */
  troubleOf(feed: number): Trouble | undefined {
    return this.#troubles.get(feed);
  }

  /** See `RegionReport`. */
  skewOf(region: string): number | undefined {
    return this.#skews.get(region);
  }

  /** Resolves when the next message of a feed is due. */
  async whenDue(feed: number): Promise<void> {
    const { clock } = this.#client;
    const ms = (this.#troubles.get(feed)?.retryAt ?? 0) - clock.monotonic();
    if (this.#troubles.has(feed) && ms > 0) await wait(clock, ms);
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
    const failures = this.#troubles.get(peer.feed)?.failures ?? 0;
    const retryAt =
      this.#client.clock.monotonic() + backoffMs(failures, BACKOFF_MS, BACKOFF_MS_MAX);
    this.#troubles.set(peer.feed, { failure: response, failures: failures + 1, retryAt });
    const removed =
      response.kind === 'gone' ? peer.uuid : response.kind === 'removed' ? table.uuid : undefined;
    const member = replication.members.find(({ uuid }) => uuid === removed);
    if (member)
      await this.changeMembers(
        table,
        replication,
        [{ ...member, state: 'removed' }],
        member.state !== 'leaving',
      );
    return false;
  }

  /** Tells the peers that a table had before it left. Those that miss it find out by their next message. */
  sayFarewell(table: Table): void {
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
      return { kind: 'unreachable', reason: `${receiver} is not among the peers of this node` };
    const { region: sender, restartedAt } = members.find(({ uuid }) => uuid === from) ?? {};
    if (sender !== regions.own)
      return {
        kind: 'unreachable',
        reason: `the table belongs to the region ${sender}, and this node to ${regions.own}`,
      };
    const address = { sender, receiver, table: spec.name, id, from, sponsor, restartedAt };
    const sentAt = this.#client.timeOfDay();
    const bytes = await regions.send(receiver, encodeMessage({ address, body, changes }));
    if (!(bytes instanceof Uint8Array)) return bytes;
    try {
      const response = decodeResponse(bytes);
      const { time } = response;
      // The other clock was read at some moment between the two readings of this one.
      if (time !== undefined)
        this.#skews.set(
          receiver,
          Math.max(0, time - this.#client.timeOfDay()) + Math.min(0, time - sentAt),
        );
      return response;
    } catch (error) {
      if (error instanceof MalformedError) return { kind: 'unreachable', reason: error.message };
      throw error;
    }
  }
}
