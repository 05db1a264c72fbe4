import { toLatin1 } from '../../../base/bytes/index.ts';
import type { Failure, ItemAddress } from '../../../cluster/router/index.ts';
import { SUPERSEDED } from '../../../cluster/router/index.ts';
import { storageKey } from '../../../state/item/index.ts';
import type { Call } from '../call.ts';
import {
  type CapacityUse,
  type Cost,
  consumedCapacity,
  type ReturnConsumedCapacity,
  sumOfCosts,
} from '../encode/capacity.ts';
import { validationError } from '../errors.ts';
import { failureError, tableNotFound, traceTable } from './table.ts';

export const DUPLICATE_KEYS = 'Provided list of item keys contains duplicates';

/** `RequestItems.T.member.Keys`, where other messages have `requestItems.T.member.keys`. */
export function asSent(path: string): string {
  return path.replace(/^requestItems/, 'RequestItems').replace(/\.keys$/, '.Keys');
}

/** No two members of a batch may name one item. Throws ValidationException. */
export function refuseDuplicates(
  call: Call,
  members: readonly ItemAddress[],
  message = DUPLICATE_KEYS,
): void {
  const seen = new Set<string>();
  for (const { table, key } of members) {
    traceTable(call, table.spec.name);
    const text = toLatin1(storageKey(table.id, key));
    if (seen.has(text)) throw validationError(message);
    seen.add(text);
  }
}

/**
 * Members that failed only for the moment are handed back, for the client to send again. If all
 * have failed, the batch fails as a whole, and the error says so if something may have been done.
 * Throws an ApiError.
 */
export function refuseIfAllFailed(
  members: number,
  failures: readonly Failure[],
  of: 'read' | 'write',
): void {
  // The client would send unprocessed items again as a new call.
  if (failures.includes(SUPERSEDED)) throw failureError(SUPERSEDED);
  const worst = failures.find(({ kind }) => kind === 'unavailable') ?? failures[0];
  if (worst !== undefined && failures.length === members) {
    // Batches have no error for conflicts with transactions.
    throw failureError(
      worst.kind === 'conflict' ? { kind: 'overloaded', message: `${worst.message}.` } : worst,
      of,
    );
  }
  if (failures.some(({ kind }) => kind === 'no-table')) throw tableNotFound();
}

/** Adds up the capacity units of each table. Every item is rounded up by itself. */
export class BatchCapacity {
  readonly #costs = new Map<string, Cost>();

  add(tableName: string, cost: Cost): void {
    this.#costs.set(tableName, sumOfCosts(this.#costs.get(tableName) ?? 0, cost));
  }

  /** The ConsumedCapacity member. */
  total(
    asked: ReturnConsumedCapacity | undefined,
    use?: CapacityUse,
  ): readonly unknown[] | undefined {
    if (asked === undefined || asked === 'NONE') return undefined;
    return Array.from(this.#costs, ([name, cost]) => consumedCapacity(asked, name, cost, use));
  }
}
