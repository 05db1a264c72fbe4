import { Semaphore } from '../../../base/budgets/index.ts';
import { toLatin1 } from '../../../base/bytes/index.ts';
import { type GroupId, recordWith, type TableId } from '../../../state/controller/index.ts';
import { legiblePartition, storagePlace } from '../../../state/item/index.ts';
import {
  encodeCommand,
  type GlobalEntry,
  hasPendingExcept,
  type PendingEntries,
  pendingEntries,
  type RestOfChange,
} from '../../../state/store/index.ts';
import { heldIndexesOf } from '../../router/index.ts';
import { JobBase } from '../job-base.ts';
import type { JobContext } from '../job-context.ts';
import type { LedGroup, LocalNode } from '../local-node.ts';
import { ChangeBatcher } from './change-batcher.ts';
import { DISK_FULL_MS, EntrySender, type SendContext } from './entry-sender.ts';
import { OutboxCursor, type StepItems } from './outbox-cursor.ts';

/** The longest pause after messages that came too late, in milliseconds. */
const CONGESTED_MS_MAX = 5_000;

/** The limits of one step: numbers of changes and of entries, and the size in bytes of all that is read and sent. One change may exceed them. */
const CHANGES_MAX = 1_000;
const ENTRIES_MAX = 2_000;
const STEP_BYTES = 1024 * 1024;
/** The steps that all tables of the node have in flight together. */
const STEPS_MAX = 8;
/** The pause after a step in which some index has not applied everything, in milliseconds. */
const PAUSE_MS = 50;
/** The pause while a reader waits for the changes (D3). */
const AWAITED_PAUSE_MS = 5;
/** The pause grows by this multiple of the time spent reading the changes, since retries may fail for a long time. */
const PAUSE_SHARE = 4;
/** After this timeout, an unresponsive index no longer delays the delivery to the other indexes. */
const SEND_TIMEOUT_MS = 500;

/**
 * Delivers the changes of items to the global indexes (I2). The leader of a group reads the changes that are pending there, sends
 * what the indexes have to apply, and notes which of them have done so. The next leader continues with the rest. A change that is
 * sent again does no harm. Each table has steps of its own, so that a backlog of one does not delay the indexes of another (Q1).
 * The steps of a steadily written table wait for more changes (I11).
 */
export class IndexFeeder extends JobBase {
  readonly #sender = new EntrySender(this.context.client, SEND_TIMEOUT_MS);
  readonly #slots = new Semaphore(STEPS_MAX);
  readonly #gathering = new ChangeBatcher(this.context.clock, this.context.buggify);
  readonly #confirmed = new Map<GroupId, SendContext>();

  constructor(node: LocalNode, context: JobContext) {
    super(node, context);
    node.onPendingChange(() => this.run());
    node.onProposal(() => this.#gathering.proposed());
  }

  run(): void {
    for (const [id, { isRecent }] of this.#confirmed) if (!isRecent) this.#confirmed.delete(id);
    for (const { id, outbox } of this.node.led()) {
      for (const table of outbox.tables()) {
        if (outbox.isAwaited(table)) this.#gathering.hurry(table);
        this.context.runner.begin(`${id} ${table}`, () => this.#feed(id, table));
      }
    }
  }

  behind(): readonly GroupId[] {
    const { tables } = this.node.map;
    const isOwing = (group: LedGroup, table: TableId) => {
      const held = heldIndexesOf(this.context.client, table);
      if (held.length === 0) return true;
      const isAll = held.length === recordWith(tables, table)?.spec.globalIndexes?.length;
      return !isAll && group.query(hasPendingExcept(table, held));
    };
    const behind = new Set<GroupId>();
    for (const group of this.node.led()) {
      for (const table of group.outbox.tables()) {
        if (!isOwing(group, table)) continue;
        // While changes are gathered, an outbox is hardly ever empty.
        this.#gathering.hurry(table);
        behind.add(group.id);
      }
    }
    return [...behind];
  }

  /** Works until the table has no change left or another node leads the group. */
  async #feed(id: GroupId, table: TableId): Promise<void> {
    const cursor = new OutboxCursor();
    let expiries = 0;
    const isAwaited = () => this.led(id)?.outbox.isAwaited(table) ?? false;
    for (let isCaughtUp = true; ; ) {
      if (isCaughtUp && this.#mayGather(id, table)) {
        this.node.monitor.gatheredIndexSteps++;
        await this.#gathering.untilBeat(table);
      }
      const from = cursor.next(this.context.clock.monotonic(), isAwaited());
      const step = await this.#slots.run(() => this.#step(id, table, from));
      if (!step) return;
      const { group, done, visited, isCut, isExpired, isDiskFull, readMs } = step;
      this.#gathering.count(table, done.length);
      // The slot is free meanwhile, so that other tables do not wait.
      if (step.left === 0 && !isCut && done.length > 0 && this.#mayGather(id, table))
        await this.#gathering.untilProposal(table);
      // After a refusal the changes are still there, and the next step must not follow at once.
      const left = (await forget(group, done)) ? step.left : Math.max(step.left, 1);
      const items = this.led(id)?.outbox.itemsOf(table) ?? 0;
      if (items === 0) return;
      cursor.advance({ visited, left }, items);
      expiries = isExpired ? expiries + 1 : 0;
      isCaughtUp = left === 0 && !isCut;
      if (left === 0 || expiries % 2 === 1) continue;
      // The second message knew the time and came too late. More of them at once would keep a congested connection congested.
      if (isExpired)
        await this.context.runner.pause(Math.min(PAUSE_MS * expiries, CONGESTED_MS_MAX));
      // The controller may be unavailable, and the changes do not need it (C4).
      this.context.runner.begin('map', () => this.context.client.refreshMap());
      const isFull = isDiskFull && cursor.isAtStart;
      await this.context.runner.pause(
        (isFull ? DISK_FULL_MS : AWAITED_PAUSE_MS) + PAUSE_SHARE * readMs,
      );
      if (!isFull && !isAwaited()) await this.#gathering.pause(table, PAUSE_MS - AWAITED_PAUSE_MS);
    }
  }

  /** A backlog that fills a good part of a step gains nothing by waiting. */
  #mayGather(id: GroupId, table: TableId): boolean {
    if (!this.#gathering.isOn(table)) return false;
    const outbox = this.led(id)?.outbox;
    if (!outbox || outbox.isAwaited(table)) return false;
    const { changes, owedBytes } = outbox.sizeOf(table);
    return 4 * changes < CHANGES_MAX && owedBytes < STEP_BYTES;
  }

  /**
   * Another leader may have newer items, so the replica must be found current after a sending has begun. It then has all that was
   * committed before that beginning, and always will. Later steps therefore use the same sending, and need no round of heartbeats.
   */
  async #confirmedSending(group: LedGroup): Promise<SendContext | undefined> {
    const known = this.#confirmed.get(group.id);
    if (known?.isRecent) return known;
    const sending = this.#sender.begin();
    if (!(await group.isCurrent())) return undefined;
    this.#confirmed.set(group.id, sending);
    return sending;
  }

  /** Undefined: another node leads the group. */
  async #step(id: GroupId, table: TableId, skipped: number): Promise<Step | undefined> {
    const group = this.led(id);
    if (!group) return undefined;
    const sending = await this.#confirmedSending(group);
    if (!sending)
      return {
        group,
        done: [],
        visited: 1,
        isCut: false,
        left: 1,
        isExpired: false,
        isDiskFull: false,
        readMs: 0,
      };
    const began = this.context.clock.monotonic();
    const { changes, isCut } = changesOf(group.query(pendingEntries(table, skipped)));
    const readMs = this.context.clock.monotonic() - began;
    const entries = changes.flatMap((change) => change.entries ?? []);
    await this.context.runner.spend('index', changes.at(-1)?.bytes ?? 0);
    const { taken, isExpired, isDiskFull, late } = await sending.send(
      entries,
      group.newestSettings(),
    );
    if (isExpired) this.#confirmed.delete(id);
    // The responses of slow indexes count as well.
    late
      ?.then(() => forget(group, progressOf(changes, taken).done))
      .catch((error) => this.context.runner.failed(error));
    const visited = Math.max(1, changes.filter(({ isLastOfItem }) => isLastOfItem).length);
    const progress = progressOf(changes, taken);
    // No router sees these writes. An entry that has to be sent again counts when it is taken.
    for (const { index, key } of entries)
      if (progress.left === 0 || taken.has(toLatin1(key)))
        this.node.monitor.hotKeys.use(index, storagePlace(key).hash, legiblePartition(key));
    return { group, ...progress, visited, isCut, isExpired, isDiskFull, readMs };
  }
}

interface Step extends StepItems {
  readonly group: LedGroup;
  /** The changes that further indexes have applied. */
  readonly done: readonly RestOfChange[];
  /** The step has reached one of its limits. The rest may have waited for a beat already. */
  readonly isCut: boolean;
  /** See `SendResult`. */
  readonly isExpired: boolean;
  readonly isDiskFull: boolean;
  /** How long the processor was busy reading, in milliseconds. */
  readonly readMs: number;
}

/** Finds out which indexes have applied the changes, and how many items have changes that some index has yet to apply. */
function progressOf(
  changes: readonly PendingEntries[],
  taken: ReadonlySet<string>,
): Pick<Step, 'done' | 'left'> {
  const done: RestOfChange[] = [];
  let left = 0;
  let isItemLeft = false;
  for (const { change: id, entries, isLastOfItem } of changes) {
    const rest = entries?.filter(({ key }) => !taken.has(toLatin1(key)));
    if (rest?.length !== 0 && !isItemLeft) left++;
    isItemLeft = !isLastOfItem && (isItemLeft || rest?.length !== 0);
    if (!entries || !rest) continue;
    const indexes = idsOf(rest);
    if (indexes.length === 0 || indexes.length < idsOf(entries).length) done.push({ id, indexes });
  }
  return { done, left };
}

/** Notes the progress in the group's log. Resolves with false if the group has refused that. */
async function forget(group: LedGroup, changes: readonly RestOfChange[]): Promise<boolean> {
  return changes.length === 0 || group.propose(encodeCommand({ kind: 'forget-changes', changes }));
}

function idsOf(entries: readonly GlobalEntry[]): readonly number[] {
  return [...new Set(entries.map(({ index }) => index))];
}

/** The changes of one step. It ends within an item's changes only if they are very many, because the next step would send the item again. */
function changesOf(pending: Iterable<PendingEntries>): {
  readonly changes: readonly PendingEntries[];
  readonly isCut: boolean;
} {
  const changes: PendingEntries[] = [];
  let entries = 0;
  let keyBytes = 0;
  for (const change of pending) {
    changes.push(change);
    keyBytes += change.change.length;
    for (const { key } of change.entries ?? []) keyBytes += key.length;
    entries += change.entries?.length ?? 0;
    const isFull =
      changes.length === CHANGES_MAX || entries >= ENTRIES_MAX || keyBytes >= STEP_BYTES;
    if (isFull || (change.isLastOfItem && change.bytes >= STEP_BYTES))
      return { changes, isCut: true };
  }
  return { changes, isCut: false };
}
