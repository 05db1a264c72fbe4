import type { ReadOverride, ReplicaOverride } from '../replication-types.ts';
import type { IndexThroughput, TableSpec } from '../types.ts';

/** The throughput of a table or of an index. */
export type Throughput = Pick<IndexThroughput, 'readCapacity' | 'onDemandMaximum'>;

const NO_MAXIMUM = -1;

export function indexOverride(
  override: ReplicaOverride | undefined,
  name: string,
): ReadOverride | undefined {
  return override?.indexes?.find((index) => index.name === name);
}

/** Fields that `set` omits are unchanged. The overrides of indexes that the table no longer has are dropped. */
export function mergedOverride(
  known: ReplicaOverride | undefined,
  set: ReplicaOverride,
  { globalIndexes = [] }: TableSpec,
): ReplicaOverride {
  const indexes = globalIndexes.flatMap(({ name }) => {
    const [old, next] = [indexOverride(known, name), indexOverride(set, name)];
    return old || next ? { ...old, ...next, name } : [];
  });
  return { ...known, ...set, indexes: indexes.length > 0 ? indexes : undefined };
}

/** The throughput that is in effect for a replica. */
export function overridden<T extends Throughput>(
  common: T,
  override: ReadOverride | undefined,
  billingMode: TableSpec['billingMode'],
): T {
  const { readCapacity = common.readCapacity, readMaximum: read } = override ?? {};
  if (billingMode === 'PROVISIONED') return { ...common, readCapacity };
  if (read === undefined) return common;
  const write = common.onDemandMaximum?.write ?? NO_MAXIMUM;
  const isUnlimited = read === NO_MAXIMUM && write === NO_MAXIMUM;
  return { ...common, onDemandMaximum: isUnlimited ? undefined : { read, write } };
}

/** The reverse: a client that changes only the limit for writes must not spread the override of its replica to the others. */
export function withoutOverride<T extends Throughput>(
  own: T,
  override: ReadOverride | undefined,
  common: Throughput | undefined,
  billingMode: TableSpec['billingMode'],
): T {
  if (!override || !common) return own;
  const maximumOf = ({ onDemandMaximum }: Throughput) => onDemandMaximum?.read ?? NO_MAXIMUM;
  const shared = {
    readCapacity: (own.readCapacity === override.readCapacity && common.readCapacity) || undefined,
    readMaximum: maximumOf(own) === override.readMaximum ? maximumOf(common) : undefined,
  };
  return overridden(own, shared, billingMode);
}
