import { compareBytes, equalBytes } from '../../../base/bytes/index.ts';
import { validationError } from '../errors.ts';
import { type Source, sourceKeys } from '../plan/source.ts';
import type { KeyRead } from './key-reads.ts';
import { keyOf } from './key-values.ts';
import { formatLocation } from './reader.ts';
import type { SelectRequest } from './requests.ts';
import type { OrderTerm } from './syntax.ts';

/** Refuses an ORDER BY on anything but the keys of the source. Throws ValidationException. */
export function checkOrder({ order, where, statement }: SelectRequest, source: Source): void {
  if (order.length === 0) return;
  if (!where) {
    throw validationError('Must have WHERE clause in the statement when using ORDER BY clause.');
  }
  for (const { path, at } of order) {
    if (path.length > 1) {
      throw validationError(
        `Argument to ORDER BY must be of type VariableReference. Type: PATH at ${formatLocation(statement, at)}`,
      );
    }
    if (sourceKeys(source).some(({ name }) => name === path[0])) continue;
    throw validationError(
      `Attribute ${path[0]} in ORDER BY clause must be part of the primary key`,
    );
  }
}

/**
 * Puts the reads of a SELECT into their order, and gives the direction within a partition. Throws
 * ValidationException if they cannot have the order that was asked for.
 */
export function orderReads(
  reads: readonly KeyRead[] | undefined,
  isScan: boolean,
  order: readonly OrderTerm[],
  source: Source,
): { readonly reads: readonly KeyRead[]; readonly reverse: boolean } {
  const { partitionKey, sortKey } = keyOf(source);
  const ofPartitions = order.find(({ path }) => path[0] === partitionKey.name);
  const ofItems = order.find(({ path }) => path[0] === sortKey?.name);
  if (order.length > 0 && isScan) {
    throw validationError(
      'Must have at least one non-optional hash key condition in WHERE clause when using ORDER BY clause.',
    );
  }
  if (order.length > 0 && !ofPartitions && hasSeveralPartitions(reads ?? [])) {
    throw validationError(
      'Must have hash key in ORDER BY clause when more than one hash key condition specified in WHERE clause.',
    );
  }
  // Without a term for the sort key, DynamoDB returns the items of a partition in descending order.
  const reverse = order.length > 0 && (ofItems?.descending ?? true);
  const sorted = [...(reads ?? [])].sort((a, b) => {
    const partitions = compareBytes(a.range.partition.partition, b.range.partition.partition);
    if (partitions !== 0) return ofPartitions?.descending ? -partitions : partitions;
    const items = compareBytes(a.range.from, b.range.from);
    return reverse ? -items : items;
  });
  return { reads: sorted, reverse };
}

function hasSeveralPartitions(reads: readonly KeyRead[]): boolean {
  const [first] = reads;
  return reads.some(
    ({ range }) => first && !equalBytes(range.partition.partition, first.range.partition.partition),
  );
}
