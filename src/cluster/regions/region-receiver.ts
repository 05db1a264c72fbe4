import { MalformedError } from '../../base/bytes/index.ts';
import { CLOCK_ERROR_MS } from '../../base/ports/index.ts';
import {
  type ClusterMap,
  DELETE_VALID_MS,
  expiryTimestampOf,
  isDraining,
  lookupOf,
  membershipOfSender,
  mergedMembers,
  mergedSettings,
  refusesDeletion,
  restartNumberOf,
  sharedValue,
  stateOf,
  type Table,
} from '../../state/controller/index.ts';
import { type ClusterClient, ControllerClient, newUuid, type Origin } from '../router/index.ts';
import { applyChanges } from './change-router.ts';
import type { GlobalTables } from './global-tables.ts';
import {
  type Address,
  type Body,
  decodeMessage,
  encodeResponse,
  type Message,
  type Response,
} from './messages.ts';
import { answerRecovery } from './recovery.ts';
import type { RegionLinks } from './region-links.ts';
import { receivedChange } from './sent-changes.ts';
import { tableSpecOf } from './table-shapes.ts';

const DONE: Response = { kind: 'done' };
const STARTING: Response = { kind: 'busy', reason: 'the node that has answered is starting' };
const NO_CONTROLLER: Response = { kind: 'busy', reason: 'the controller does not answer' };

/** The effect that a message would have on its table. A report is a change of `settings` only if it updates them or the members. */
export type MessageEffect = 'create' | 'delete' | 'settings' | 'write' | 'read';

/** Authorizes a message. It gets the table's record if there is one. */
export type Gate = (
  name: string,
  table: Table | undefined,
  intent: MessageEffect,
) => boolean | 'protected';

/** Handles the messages of other regions, on any node. */
export class RegionReceiver {
  readonly #client: ClusterClient;
  readonly #controller: ControllerClient;
  readonly #links: RegionLinks;
  readonly #tables: GlobalTables;
  readonly #hasPlainVolumes: boolean;
  readonly #shards: number | undefined;

  /** `shards` is the number of shards of a new replica. By default, the controller chooses it. */
  constructor(
    client: ClusterClient,
    links: RegionLinks,
    tables: GlobalTables,
    shards?: number,
    hasPlainVolumes = false,
  ) {
    this.#hasPlainVolumes = hasPlainVolumes;
    this.#client = client;
    this.#controller = new ControllerClient(client);
    this.#links = links;
    this.#tables = tables;
    this.#shards = shards;
  }

  /** The caller must not modify the bytes until the promise settles. Resolves with undefined if the gate denies the message. */
  async receive(bytes: Uint8Array, gate: Gate, origin?: Origin): Promise<Uint8Array | undefined> {
    let response: Response;
    try {
      const message = decodeMessage(bytes);
      const { table: name } = message.address;
      const table = this.#client.routing.table(name);
      const verdict = gate(name, table, intentOf(message, table));
      if (!verdict) return undefined;
      response = verdict === true ? await this.#answer(message, origin) : { kind: verdict };
    } catch (error) {
      if (!(error instanceof MalformedError)) throw error;
      response = { kind: 'invalid', reason: error.message };
    }
    return encodeResponse({ ...response, time: this.#client.timeOfDay() });
  }

  /** Handles a request of `flotilla regions` about unsent writes. */
  recover(bytes: Uint8Array, gate: Gate): Promise<Uint8Array | undefined> {
    return answerRecovery(
      this.#client,
      bytes,
      (name, table, intent) => gate(name, table, intent) === true,
    );
  }

  async #answer(
    { address, body, changes }: Message,
    origin: Origin | undefined,
  ): Promise<Response> {
    const { regions } = this.#links;
    const { sender, receiver } = address;
    if (regions && receiver !== regions.own)
      return invalid(`the node that has answered is in the region ${regions.own}`);
    if (!regions?.peers.includes(sender))
      return invalid(`${sender} is not among the peers of the node that has answered`);
    // This must not wait, since a sender that times out considers the region unreachable.
    if (this.#client.cluster.map.number === 0) return STARTING;
    if (body.kind === 'create') return this.#create(address, body, regions.peers, origin);
    // A refusal has permanent effects on the sender, so it must not be based on a stale map.
    const known = memberIn(this.#client.cluster.map, address, body);
    const map = 'kind' in known ? await this.#client.refreshMap() : undefined;
    if ('kind' in known && !map) return NO_CONTROLLER;
    const table = map ? memberIn(map, address, body) : known;
    if ('kind' in table) return table;
    if (body.kind === 'report') return this.#receiveReport(table, address, body);
    const feed = table.replication?.peers.find(({ uuid }) => uuid === address.from)?.feed;
    if (feed === undefined) return NOT_YET;
    if (body.kind === 'delete') return this.#delete(table, body, origin);
    if (body.kind === 'stay') return this.#stay(table, body);
    if (body.kind === 'status') return { kind: 'done', expiry: expiryTimestampOf(table) };
    const reason = await applyChanges(
      this.#client,
      table.id,
      feed,
      changes.map((change) => receivedChange(table, change)),
      // A test may advance the time of one local region alone.
      !regions.local,
    );
    return reason === undefined ? DONE : { kind: 'busy', reason };
  }

  async #create(
    address: Address,
    { spec, members, shared, time }: Body & { kind: 'create' },
    peers: readonly string[],
    origin: Origin | undefined,
  ): Promise<Response> {
    const now = this.#client.timeOfDay();
    if (Math.abs(now - time) > CLOCK_ERROR_MS)
      return invalid('the clocks of the two regions differ by more than a minute');
    const unknown = members.find(
      ({ region, state }) => state !== 'removed' && !peers.includes(region),
    );
    if (unknown)
      return invalid(`the table has a replica in ${unknown.region}, which is not among its peers`);
    if (this.#hasPlainVolumes && sharedValue(shared, 'encryption'))
      return invalid(
        'the table has an SSESpecification, and its nodes run without --encrypted-volumes',
      );
    const outcome = await this.#controller.command(
      {
        kind: 'create-replica',
        spec: tableSpecOf(address.table, spec),
        uuid: newUuid(this.#client.random),
        region: address.receiver,
        id: address.id,
        sponsor: address.from,
        members,
        shared,
        shards: this.#shards,
        createdAt: now,
        time: now,
      },
      origin,
    );
    if (outcome?.kind === 'created') return { kind: 'done', uuid: outcome.table.uuid };
    return outcome?.kind === 'exists' ? { kind: 'exists' } : NO_CONTROLLER;
  }

  async #receiveReport(
    table: Table,
    { id, from, sponsor, receiver }: Address,
    { kind: _, to: __, ...rest }: Body & { kind: 'report' },
  ): Promise<Response> {
    const report = { id, from, sponsor, ...rest };
    const time = this.#client.timeOfDay();
    const outcome = await this.#controller.command({
      kind: 'hear-replica',
      table: table.id,
      region: receiver,
      report,
      time,
    });
    return outcome?.kind === 'done' ? DONE : NO_CONTROLLER;
  }

  async #stay({ id }: Table, { ballot }: Body & { kind: 'stay' }): Promise<Response> {
    const time = this.#client.timeOfDay();
    const outcome = await this.#controller.command({
      kind: 'promise-to-stay',
      table: id,
      ballot,
      time,
    });
    if (outcome?.kind === 'done') return DONE;
    return outcome ? { kind: 'busy', reason: 'it is being created or deleted' } : NO_CONTROLLER;
  }

  /** Version 1 has no time. A sender of version 1 would remove a replica that is draining, so it is asked to retry. */
  async #delete(
    table: Table,
    { time, ballot }: Body & { kind: 'delete' },
    origin: Origin | undefined,
  ): Promise<Response> {
    const draining: Response = {
      kind: time === undefined ? 'busy' : 'draining',
      reason: 'it is being deleted, and is sending its last writes',
    };
    if (isDraining(table)) return draining;
    const delayMs = this.#links.regions?.local?.delayMs ?? 0;
    if (time !== undefined && this.#client.timeOfDay() - time > DELETE_VALID_MS + delayMs)
      return {
        kind: 'busy',
        reason: 'the request is late, or the clocks of the two regions differ',
      };
    const refusalBy = (known: Table): Response | undefined =>
      refusesDeletion(known, { ballot }, this.#client.timeOfDay())
        ? {
            kind: ballot ? 'outvoted' : 'busy',
            reason: 'it must stay, since other replicas are being deleted',
            round: ballot && known.replication?.promise?.ballot.round,
          }
        : undefined;
    // The controller decides this again, by its own map.
    const refusal = refusalBy(table);
    if (refusal) return refusal;
    const outcome = await this.#tables.deleteOwn(table, origin, { ballot });
    if (outcome.kind === 'busy' && isDraining(outcome.table)) return draining;
    const outvoted = outcome.kind === 'busy' && refusalBy(outcome.table);
    if (outvoted) return outvoted;
    if (outcome.kind === 'deleting') return isDraining(outcome.table) ? draining : DONE;
    if (outcome.kind === 'no-table') return DONE;
    if (outcome.kind === 'protected') return { kind: 'protected' };
    return {
      kind: 'busy',
      reason: outcome.kind === 'needed' ? outcome.reason : 'the table is being changed',
    };
  }
}

const NOT_YET: Response = { kind: 'busy', reason: 'it has not heard of this replica yet' };
const RESTARTED: Response = { kind: 'busy', reason: 'it knows a later start of this region' };

function intentOf({ body, changes }: Message, table: Table | undefined): MessageEffect {
  if (body.kind === 'create' || body.kind === 'delete') return body.kind;
  if (body.kind === 'stay') return 'settings';
  if (body.kind !== 'report') return changes.length > 0 ? 'write' : 'read';
  const { members = [], shared = [] } = table?.replication ?? {};
  const merged = [mergedMembers(members, body.members), mergedSettings(shared, body.shared)];
  return JSON.stringify(merged) === JSON.stringify([members, shared]) ? 'read' : 'settings';
}

function invalid(reason: string): Response {
  return { kind: 'invalid', reason };
}

/** Returns the addressed table if the sender is one of its members. */
function memberIn(
  { tables }: ClusterMap,
  address: Address,
  body: Body & { to: string },
): Table | Response {
  const table = lookupOf(tables).named(address.table);
  if (table?.uuid !== body.to) return { kind: 'gone' };
  const membership = membershipOfSender(table, address);
  const isRemovalNotice = body.kind === 'report' && stateOf(body, address.from) === 'removed';
  // The backfills after the sender's restart may have passed these keys, so that no other region would get them.
  const isLate =
    table.replication &&
    (address.restartedAt ?? 0) < restartNumberOf(table.replication, address.from);
  if (membership === 'member' && isLate) return RESTARTED;
  if (membership === 'member' || (membership === 'removed' && isRemovalNotice)) return table;
  return membership === 'unknown' ? NOT_YET : { kind: membership };
}
