import type { RowRules } from '../../../cluster/backups/index.ts';
import { storedFormOf, WRITE_UNIT_BYTES } from '../../../state/item/index.ts';
import { optional, structure } from '../decode/collections.ts';
import { string } from '../decode/shape.ts';
import { costBreakdown, totalUnits, writeCost } from '../encode/capacity.ts';
import { ApiError } from '../errors.ts';
import { checkParameters } from '../plan/expressions.ts';
import { keyOfItem, refuseIndexKeys, refuseNestedKeys } from '../plan/key.ts';
import { planOverwrite } from '../plan/write.ts';
import { expressionPlaceholders } from '../request/parameters.ts';

const conditionShape = structure('Row', {
  ConditionExpression: optional(string()),
  ...expressionPlaceholders,
});

/** A row of a bulk put is checked and charged like a PutItem. */
export const ROW_RULES: RowRules = {
  plan(table, item, members = {}) {
    try {
      const parameters = conditionShape.decode(members, 'field');
      checkParameters(parameters, ['ConditionExpression'], []);
      const { condition, nestedHeads } = planOverwrite(parameters, { ok: true, value: item });
      refuseNestedKeys(table, nestedHeads);
      refuseIndexKeys(table, item);
      const operation = {
        kind: 'put',
        item: storedFormOf(item),
        condition,
        returnItemOnConditionFailure: true,
        returnValues: 'NONE',
      } as const;
      return { key: keyOfItem(table, item), operation };
    } catch (error) {
      if (error instanceof ApiError) return { problem: error.message };
      throw error;
    }
  },

  costOf(table, outcome) {
    const unchanged = { kind: 'written', attributes: undefined, sizeAfter: 0 } as const;
    const written = outcome.kind === 'written' ? outcome : { ...outcome, ...unchanged };
    const cost = costBreakdown(writeCost(table, written));
    const named = (kind: 'local' | 'global' | 'vector', unit: number) =>
      Array.from(cost[kind], ([name, units]) => [`${kind}/${name}`, units * unit] as const);
    const bytes = [
      ['table', cost.table * WRITE_UNIT_BYTES] as const,
      ...named('local', WRITE_UNIT_BYTES),
      ...named('global', WRITE_UNIT_BYTES),
      ...named('vector', 1),
    ];
    return { units: totalUnits(cost), bytes };
  },
};

/** The BulkOperationUsage for the sums of the `bytes` above. */
export function describeUsage(TableName: string, usage: Readonly<Record<string, number>>): object {
  const entries = Object.entries(usage);
  const of = (kind: string, member: string) => {
    const found = entries.flatMap(([key, bytes]) =>
      key.startsWith(`${kind}/`) ? [[key.slice(kind.length + 1), { [member]: bytes }]] : [],
    );
    return found.length > 0 ? Object.fromEntries(found) : undefined;
  };
  const counted = entries.filter(([key]) => !key.startsWith('vector/'));
  return {
    TableName,
    BulkPutBytes: counted.reduce((sum, [, bytes]) => sum + bytes, 0),
    Table: { BulkPutBytes: usage['table'] ?? 0 },
    LocalSecondaryIndexes: of('local', 'BulkPutBytes'),
    GlobalSecondaryIndexes: of('global', 'BulkPutBytes'),
    VectorIndexes: of('vector', 'BulkPutVectorBytes'),
  };
}
