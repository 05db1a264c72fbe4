// The output of DescribeTable, as far as the console reads it.

import type { KeyType } from '../../../../src/state/item/index.ts';
import { type KeyAttribute, keysOfTable } from '../../../../src/tools/formats/portable.ts';

export interface KeyElement {
  readonly AttributeName: string;
  readonly KeyType: 'HASH' | 'RANGE';
}

export interface IndexDescription {
  readonly IndexName: string;
  readonly KeySchema: readonly KeyElement[];
  readonly Projection: { readonly ProjectionType: string; readonly NonKeyAttributes?: string[] };
  /** Only a global index has one. */
  readonly IndexStatus?: string;
  readonly ItemCount: number;
  readonly IndexSizeBytes: number;
}

export type VectorIndexDescription = Readonly<
  Pick<
    IndexDescription,
    'IndexName' | 'Projection' | 'IndexStatus' | 'ItemCount' | 'IndexSizeBytes'
  >
> & {
  readonly VectorAttribute: { readonly AttributeName: string };
  readonly Dimensions: number;
  readonly DistanceFunction: string;
};

export type TableDescription = {
  readonly TableName: string;
  readonly TableArn: string;
  readonly TableStatus: string;
  readonly KeySchema: readonly KeyElement[];
  readonly AttributeDefinitions: readonly { AttributeName: string; AttributeType: KeyType }[];
  readonly GlobalSecondaryIndexes?: readonly IndexDescription[];
  readonly LocalSecondaryIndexes?: readonly IndexDescription[];
  readonly VectorIndexes?: readonly VectorIndexDescription[];
  readonly ItemCount: number;
  readonly TableSizeBytes: number;
  readonly CreationDateTime: number;
  readonly BillingModeSummary?: { readonly BillingMode: string };
  readonly ProvisionedThroughput: { ReadCapacityUnits: number; WriteCapacityUnits: number };
  readonly DeletionProtectionEnabled?: boolean;
  readonly StreamSpecification?: { StreamEnabled: boolean; StreamViewType?: string };
  readonly LatestStreamArn?: string;
  readonly RestoreSummary?: { readonly RestoreInProgress: boolean };
};

/** The properties of each tab of a table. */
export interface TableProps {
  readonly table: TableDescription;
  /** Describes the table again. */
  reload(): void;
}

export interface Key {
  readonly name: string;
  readonly type: KeyType;
  readonly isPartition: boolean;
}

export const KEY_TYPES = [
  ['S', 'String'],
  ['N', 'Number'],
  ['B', 'Binary'],
] as const;

export function typeName(type: KeyType): string {
  return { S: 'String', N: 'Number', B: 'Binary' }[type];
}

/** Those that Query and Scan can read. */
export function indexesOf(table: TableDescription): IndexDescription[] {
  return [...(table.GlobalSecondaryIndexes ?? []), ...(table.LocalSecondaryIndexes ?? [])];
}

export function allIndexesOf(table: TableDescription) {
  return [...indexesOf(table), ...(table.VectorIndexes ?? [])];
}

export function isGlobalIndex(table: TableDescription, name: string): boolean {
  return table.GlobalSecondaryIndexes?.some((index) => index.IndexName === name) ?? false;
}

/** The key of the table, or that of its index with this name. */
export function keysOf(table: TableDescription, index = ''): Key[] {
  const { KeySchema } = indexesOf(table).find((one) => one.IndexName === index) ?? table;
  return KeySchema.map(({ AttributeName: name, KeyType }) => ({
    name,
    type:
      table.AttributeDefinitions.find((one) => one.AttributeName === name)?.AttributeType ?? 'S',
    isPartition: KeyType === 'HASH',
  }));
}

export function keyNamesOf(table: TableDescription, index = ''): string[] {
  return keysOf(table, index).map(({ name }) => name);
}

/** The rules that an item must meet for the table and all its indexes. */
export function keyRulesOf(table: TableDescription): KeyAttribute[] {
  return keysOfTable(table);
}

export function isOnDemand(table: TableDescription): boolean {
  return table.BillingModeSummary?.BillingMode === 'PAY_PER_REQUEST';
}

/** Whether the description will change by itself. */
export function isChanging(table: TableDescription): boolean {
  const statuses = [table.TableStatus, ...allIndexesOf(table).map((one) => one.IndexStatus)];
  return statuses.some((status) => status !== undefined && status !== 'ACTIVE');
}
