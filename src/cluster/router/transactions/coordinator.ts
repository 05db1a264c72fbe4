import { InvariantError } from '../../../base/invariant/index.ts';
import type { Trace } from '../../../base/monitor/index.ts';
import { wait } from '../../../base/ports/index.ts';
import { REQUEST_TIMEOUT_MS } from '../../../base/timing/index.ts';
import {
  type Action,
  CompactItem,
  encodeAction,
  type StoredItem,
  storageKey,
} from '../../../state/item/index.ts';
import {
  type Attempt,
  type BackupMark,
  decisionOf,
  markIn,
  TOO_LARGE,
  TRANSACTION_BYTES_MAX,
} from '../../../state/store/index.ts';
import {
  COMMAND_BYTES_MAX,
  COMMAND_TOO_LARGE,
  type RouterMemory,
  UNAVAILABLE,
} from '../shard-request.ts';
import type {
  Failure,
  ItemAction,
  ItemAddress,
  Origin,
  ReadTogetherOutcome,
  TransactionIdentity,
  TransactionOutcome,
  Waiter,
  Written,
} from '../types.ts';
import { asSent } from '../write-request.ts';
import { refusalIn, writtenIn } from './answers.ts';
import { CoordinatorState } from './coordinator-state.ts';
import { Preparation, type TransactionItem } from './preparation.ts';
import { isAtomicRead, isUnchanged, readRound } from './read-round.ts';
import { MESSAGE_BYTES, scatterGather } from './scatter-gather.ts';
import { SeenTokens } from './seen-tokens.ts';
import { TransactionResolver } from './transaction-resolver.ts';

/** A read of several items is tried this many times without locks. */
const OPTIMISTIC_READS = 2;
/** The delay of a late commit in the simulator, in milliseconds. */
const LATE_MS = 700;

const GET = encodeAction({ kind: 'get' });
const ANONYMOUS: TransactionIdentity = { token: undefined, call: undefined };

/**
 * Runs the transactions that clients send to this node. It keeps nothing that others need: the votes in the logs of the groups
 * decide each attempt, so that any node can resolve it. docs/internals/transactions.md explains the protocol.
 */
export class Coordinator {
  readonly #memory: RouterMemory;
  readonly #book: CoordinatorState;
  readonly #resolver: TransactionResolver;
  readonly #tokens = new SeenTokens();

  constructor(memory: RouterMemory) {
    const { client, ownWrites } = memory;
    this.#memory = memory;
    this.#book = new CoordinatorState(client.random);
    this.#resolver = new TransactionResolver(client, {
      ownWrites,
      floor: () => this.#book.floor(),
    });
    client.cluster.onChange?.(() => this.#resolver.onMap());
  }

  async transact(
    actions: readonly ItemAction[],
    identity: TransactionIdentity,
    origin?: Origin,
  ): Promise<TransactionOutcome> {
    const now = this.#memory.client.time.now();
    const until = this.#memory.client.deadlineFor(origin);
    const { token, caller } = identity;
    const { map } = this.#memory.client.routing;
    if (token && this.#tokens.isMismatch(token, caller, now, map)) return { kind: 'mismatch' };
    const items: TransactionItem[] = [];
    let turnBytes = 0;
    for (const [i, one] of actions.entries()) {
      // Encoding all actions of a large transaction would take too long for one turn (E9).
      if (turnBytes > MESSAGE_BYTES) {
        turnBytes = 0;
        await this.#memory.client.nextTurn();
      }
      const action = one.action.kind === 'put' ? asSent(one.action) : one.action;
      const item = itemOf(one, i, encodeAction(action, true), savedBytesOf(action));
      items.push(item);
      turnBytes += item.bytes;
    }
    const reasons = items.map(({ bytes }) =>
      bytes > COMMAND_BYTES_MAX ? COMMAND_TOO_LARGE : undefined,
    );
    if (reasons.includes(COMMAND_TOO_LARGE)) return { kind: 'cancelled', reasons };
    const outcome = await this.#run(items, identity, until, origin);
    const isDone = outcome.kind === 'committed' || outcome.kind === 'replayed';
    if (token && isDone) this.#tokens.add(token, caller, now, actions[0]?.table.id ?? 0);
    return outcome;
  }

  async read(addresses: readonly ItemAddress[], trace?: Trace): Promise<ReadTogetherOutcome> {
    const { client } = this.#memory;
    const until = client.time.now() + REQUEST_TIMEOUT_MS;
    const items = addresses.map((one, i) => itemOf(one, i, GET));
    this.#resolver.hurry();
    const tries = client.buggify('router: a read takes locks') ? 0 : OPTIMISTIC_READS;
    for (let left = tries; left > 0; left--) {
      const first = await readRound(client, items, true, until, trace);
      if ('kind' in first) return first;
      if (first.some(({ version, item }) => version > 0 && !item)) return TOO_LARGE;
      if (!isAtomicRead(first)) {
        const second = await readRound(client, items, false, until, trace);
        if ('kind' in second) return second;
        if (!isUnchanged(first, second)) continue;
      }
      return found(first.map(({ item }) => item));
    }
    return foundWithLocks(await this.#run(items, ANONYMOUS, until, { trace }));
  }

  /** Makes attempts, all of the same age, until one is committed or gives the client a reason. */
  async #run(
    items: readonly TransactionItem[],
    identity: TransactionIdentity,
    until: number,
    origin: Origin = {},
  ): Promise<TransactionOutcome> {
    const { hasLeft } = origin;
    const { client } = this.#memory;
    const book = this.#book;
    const age = book.newAge();
    const places = items.map(({ place }) => place);
    do {
      const failure =
        book.silent.size > 0 ? await this.#awaitSilent(items, until, origin) : undefined;
      if (failure) return failure;
      const attempt = book.begin(age, places);
      const preparation = new Preparation(this.#memory, book, attempt, identity, until, hasLeft);
      try {
        this.#resolver.hurry();
        await scatterGather(client, items, preparation, origin);
        const { votes, isUncertain } = preparation;
        if (preparation.failure && decisionOf(votes) !== 'abort') {
          if (!isUncertain && votes.every((vote) => !vote)) return preparation.failure;
          // A rejected request does not count as a vote. The other items may be freed only after a refusal is in a log.
          await this.#resolver.refuse(attempt, votes);
        }
        const outcome = this.#conclude(attempt, preparation);
        if (outcome?.kind === 'replayed' && votes.some((vote) => vote?.kind !== 'replayed')) {
          return (await this.#awaitOriginal(attempt, items, until)) ? outcome : UNAVAILABLE;
        }
        if (outcome) return outcome;
      } finally {
        book.end(attempt);
      }
    } while (client.time.now() < until);
    return UNAVAILABLE;
  }

  /** Sends the outcome of the vote to the participants, without waiting for them. Undefined: another attempt may follow. */
  #conclude(attempt: Attempt, { votes, failure }: Preparation): TransactionOutcome | undefined {
    const decision = decisionOf(votes);
    // The leaders of the items that are locked recover the attempt (jobs/transaction-reconciler.ts).
    if (!decision) return UNAVAILABLE;
    if (decision === 'abort') {
      void this.#resolver.abort(attempt, votes);
      return refusalIn(votes) ?? failure;
    }
    const outcomes = writtenIn(votes);
    if (votes.some((vote) => vote?.kind === 'prepared'))
      void this.#commit(attempt, markIn(votes), outcomes);
    return outcomes ? { kind: 'committed', outcomes } : UNAVAILABLE;
  }

  /**
   * One item that knows the token shows that another attempt has committed, whose other items may still be locked. A read waits for them,
   * and a refusal of this attempt then marks the place in each log that reads through this node must reach (D2). Resolves with false if
   * that was not done in time.
   */
  async #awaitOriginal(
    attempt: Attempt,
    items: readonly TransactionItem[],
    until: number,
  ): Promise<boolean> {
    const { client } = this.#memory;
    // Each item is read alone, since the table of another one may have been deleted.
    const reads = await Promise.all(items.map((item) => readRound(client, [item], false, until)));
    if (reads.some((read) => 'kind' in read && read.kind !== 'no-table')) return false;
    return this.#resolver.refuseAll(attempt);
  }

  /** Reads through this node wait for the items until all of them have changed (D2). */
  async #commit(
    attempt: Attempt,
    mark: BackupMark | undefined,
    outcomes: readonly Written[] | undefined,
  ): Promise<void> {
    const { client, ownWrites } = this.#memory;
    const release = ownWrites.expect(attempt.places);
    if (client.buggify('router: a commit comes late')) await wait(client.clock, LATE_MS);
    let isDone = false;
    while (!isDone && !client.cluster.isStopped)
      isDone = await this.#resolver.commit(attempt, mark, outcomes);
    // A node that stops leaves the commit to others, and may still answer reads.
    if (isDone) release();
  }

  /** Waits until the silent groups of these items answer a read, so that the loss of one group does not lock the items of others. */
  async #awaitSilent(
    items: readonly TransactionItem[],
    until: number,
    waiter: Waiter,
  ): Promise<Failure | undefined> {
    const { client } = this.#memory;
    const { silent } = this.#book;
    const doubted = items.filter(({ place }) =>
      silent.has(client.routing.route(place.table, place.hash)?.shard.group ?? 0),
    );
    if (doubted.length > 0) waiter?.onBackoff?.();
    const seen = await readRound(client, doubted, false, until, waiter?.trace);
    if ('kind' in seen) return seen;
    for (const { group } of seen) silent.delete(group);
    return undefined;
  }
}

function itemOf(
  { table, key }: ItemAddress,
  position: number,
  action: Uint8Array,
  savedBytes = 0,
): TransactionItem {
  const stored = storageKey(table.id, key);
  const place = { table: table.id, hash: key.hash };
  return {
    position,
    key: stored,
    action,
    place,
    bytes: stored.length + action.length + savedBytes,
  };
}

/** An item counts with its JSON, so that the compact form does not put more work into one command (E9). */
function savedBytesOf(action: Action): number {
  if (action.kind !== 'put' || !(action.item instanceof CompactItem)) return 0;
  const { jsonLength, layout, values } = action.item;
  return jsonLength - layout.bytes.length - values.length;
}

function found(items: readonly (StoredItem | undefined)[]): ReadTogetherOutcome {
  const bytes = items.reduce((sum, item) => sum + (item?.size ?? 0), 0);
  return bytes > TRANSACTION_BYTES_MAX ? TOO_LARGE : { kind: 'found', items };
}

function foundWithLocks(outcome: TransactionOutcome): ReadTogetherOutcome {
  switch (outcome.kind) {
    case 'committed':
      return found(
        outcome.outcomes.map(({ attributes: json, sizeBefore: size }) => json && { json, size }),
      );
    case 'cancelled':
      return outcome.reasons.some((reason) => reason?.kind === 'invalid') ? TOO_LARGE : outcome;
    case 'replayed':
    case 'mismatch':
    case 'in-progress':
      throw new InvariantError(`a read without a token was answered with ${outcome.kind}`);
    default:
      return outcome;
  }
}
