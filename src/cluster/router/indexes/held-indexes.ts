import { recordWith, type TableId } from '../../../state/controller/index.ts';
import type { ClusterClient } from '../cluster-client.ts';

const NONE: readonly TableId[] = [];

/** The global indexes of a table that a test keeps from getting changes. One that is being filled is not held. */
export function heldIndexesOf(client: ClusterClient, id: TableId | undefined): readonly TableId[] {
  const { heldIndexes } = client.tests();
  if (heldIndexes.length === 0) return NONE;
  const spec = recordWith(client.routing.map.tables, id)?.spec;
  const choices = heldIndexes.filter(({ table }) => table === undefined || table === spec?.name);
  return (spec?.globalIndexes ?? []).flatMap(({ name, table, filled }) =>
    !filled && choices.some((choice) => (choice.index ?? name) === name) ? table : [],
  );
}

/** Like `heldIndexesOf`, for the table that has this index. */
export function heldSiblingIndexes(client: ClusterClient, index: TableId): readonly TableId[] {
  if (client.tests().heldIndexes.length === 0) return NONE;
  return heldIndexesOf(client, recordWith(client.routing.map.tables, index)?.indexOf);
}
