import { mix128, state128, utf8 } from '../../../base/bytes/index.ts';
import { REQUEST_TIMEOUT_MS, ROW_GRANT_MS } from '../../../base/timing/index.ts';
import type { Table } from '../../../state/controller/index.ts';
import { isSameItem, type WriteOutcome } from '../../../state/item/index.ts';
import { type PlannedRow, TransferError } from '../../backups/index.ts';
import { type Database, type Failure, tokenOf } from '../../router/index.ts';
import type { TransferTask } from './transfer-task.ts';

const RETRY_MS = 200;

/** A checkpoint's permission to send the rows whose numbers are below `until`. It lasts for {@link ROW_GRANT_MS} from the cluster's time `at`. */
export interface Grant {
  readonly until: number;
  readonly at: number;
}

/** `number` counts the rows of all objects from 0. */
export type NumberedRow = Extract<PlannedRow, { key: unknown }> & { readonly number: number };

/** `unknown`: the row may have been written, and its item is now missing or different. */
export type RowOutcome = WriteOutcome | { readonly kind: 'unknown' };

/** Whether the time to send a row is over. */
type Expiry = () => boolean;

/**
 * Sends the rows of a bulk put so that none takes effect twice (S1). A row's retry token follows from its number, and all attempts at a row,
 * by whichever leader, are made within one grant. That is shorter than the time for which a group remembers the first outcome. A row gets a
 * second grant only from a leader that knows that it was never sent.
 */
export class RowSender {
  readonly #task: TransferTask;
  readonly #database: Database;
  /** The rows that a predecessor may have sent. */
  readonly #inherited: { readonly until: number; readonly isOver: Expiry } | undefined;
  #isOver: Expiry = () => true;

  constructor(task: TransferTask, database: Database, inherited: Grant | undefined) {
    this.#task = task;
    this.#database = database;
    this.#inherited = inherited && { until: inherited.until, isOver: this.#expiryOf(inherited.at) };
  }

  /** Lets new rows be sent from the time `at` on, once the controller has confirmed that no other leader has taken over. */
  async acquire(at: number, confirm: () => Promise<void>): Promise<void> {
    const isOver = this.#expiryOf(at);
    await confirm();
    this.#isOver = isOver;
  }

  /** The rows must have different keys. The outcomes are in their order. */
  async send(table: Table, rows: readonly NumberedRow[]): Promise<RowOutcome[]> {
    const { runner } = this.#task.context;
    const outcomes = new Map<NumberedRow, RowOutcome>();
    /** The rows that may have taken effect. */
    const doubted = new Map<NumberedRow, Expiry>();
    for (const row of rows)
      if (this.#inherited && row.number < this.#inherited.until)
        doubted.set(row, this.#inherited.isOver);
    const isOpen = (row: NumberedRow) => !outcomes.has(row) && !doubted.get(row)?.();
    let mayBeInFlight = false;
    for (let open = rows.filter(isOpen); open.length > 0; open = open.filter(isOpen)) {
      await this.#task.pace(0);
      if (this.#isOver() && open.some((row) => !doubted.has(row))) await this.#renew();
      await Promise.all(
        open.map(async (row) => {
          const isOver = doubted.get(row) ?? this.#isOver;
          const outcome = await this.#write(table, row, isOver);
          if (outcome.kind === 'too-large') outcomes.set(row, { ...outcome, kind: 'invalid' });
          else if (isOutcome(outcome)) outcomes.set(row, outcome);
          else if (outcome.kind === 'unavailable') doubted.set(row, isOver);
        }),
      );
      mayBeInFlight = open.some((row) => !outcomes.has(row));
      if (mayBeInFlight) await runner.pause(RETRY_MS).then(() => this.table(table.id));
    }
    if (outcomes.size < rows.length && mayBeInFlight) await runner.pause(REQUEST_TIMEOUT_MS);
    return Promise.all(rows.map(async (row) => outcomes.get(row) ?? this.#lookUp(table, row)));
  }

  /** The table as it is now. `doubted` is its id if this node's map may be out of date. */
  async table(doubted?: number): Promise<Table> {
    const { job, context } = this.#task;
    for (; ; await context.runner.pause(RETRY_MS)) {
      const found = await this.#database.findTable(job.tableName, doubted);
      if ('spec' in found && found.uuid === job.uuid) return found;
      if ('spec' in found || found.kind === 'no-table')
        throw new TransferError(
          'DynamoDBResourceNotFoundException',
          `The table ${job.tableName} was deleted`,
        );
      await this.#task.pace(0);
    }
  }

  /** The router asks for the expiry before each of its attempts, since the process may freeze at any instruction. */
  #write(table: Table, row: NumberedRow, isOver: Expiry): Promise<WriteOutcome | Failure> {
    const state = state128();
    mix128(state, utf8(`${this.#task.job.id} ${row.number}`));
    const attempt = { token: tokenOf(state), isFirst: false };
    return this.#database.write(table, row.key, row.operation, attempt, { hasLeft: isOver });
  }

  /** Extends the time for rows that were only refused so far. A successor would have made a checkpoint, and a later one finds the grant expired. */
  #renew(): Promise<void> {
    return this.acquire(this.#task.now, () => this.#task.advance({}));
  }

  /** Waits for the row's group, so that an outage leaves only the rows of one round in doubt. */
  async #lookUp(table: Table, { key, operation }: NumberedRow): Promise<RowOutcome> {
    for (;;) {
      await this.#task.pace(0);
      const found = await this.#database.read(table, key, true);
      if (found.kind === 'found') {
        const { item } = found;
        return item && operation.kind === 'put' && isSameItem(item, operation.item)
          ? { kind: 'written', attributes: undefined, sizeBefore: item.size, sizeAfter: item.size }
          : { kind: 'unknown' };
      }
      await this.#task.context.runner.pause(RETRY_MS).then(() => this.table(table.id));
    }
  }

  /** Both clocks count, in either direction: the cluster's time stands still for a while on a machine that was suspended. */
  #expiryOf(at: number): Expiry {
    const { clock } = this.#task.context;
    const wallAt = clock.wall() - (this.#task.now - at);
    const isFar = (one: number, other: number) => Math.abs(one - other) >= ROW_GRANT_MS;
    let isOver = false;
    return () => {
      isOver ||= isFar(this.#task.now, at) || isFar(clock.wall(), wallAt);
      return isOver;
    };
  }
}

function isOutcome(outcome: WriteOutcome | Failure): outcome is WriteOutcome {
  return ['written', 'condition-failed', 'invalid'].includes(outcome.kind);
}
