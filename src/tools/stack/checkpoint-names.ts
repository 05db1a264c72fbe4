// The events of a `serverless.yml` have no names, and their positions change. Their checkpoints are therefore named `FUNCTION.stream`, and for
// a second event on the same table `FUNCTION.stream2`. Checkpoints that were saved under a position keep that name, wherever their event is now.

import { forEach } from '../client/index.ts';
import type { DeclaredFunction } from './declare.ts';

/** The positions up to this one, and up to the last stream event, are searched. A key need not have the right to scan the checkpoints. */
const POSITIONS = 50;
const READS_IN_FLIGHT = 16;

/** Gives the mappings of a service's function the ids of their checkpoints. `isSaved` tells whether there are some under an id. */
export async function withCheckpointNames(
  declared: DeclaredFunction,
  isSaved: (table: string, id: string) => Promise<boolean>,
): Promise<DeclaredFunction> {
  const { label, mappings, isOfService } = declared;
  if (!isOfService) return declared;
  const length = Math.max(POSITIONS, ...mappings.map(({ id }) => Number(id.split('.').at(-1))));
  const positions = Array.from({ length }, (_, i) => `${label}.${i + 1}`);
  const named = [];
  for (const [table, group] of Map.groupBy(mappings, ({ options }) => options.table)) {
    const found = await forEach(positions, READS_IN_FLIGHT, (id) => isSaved(table, id));
    const saved = positions.filter((_, i) => found[i]);
    const moved = saved.filter((id) => !group.some((mapping) => mapping.id === id));
    for (const [i, mapping] of group.entries()) {
      const id = saved.length === group.length ? saved[i] : saved.find((one) => one === mapping.id);
      if (id === undefined && moved.length > 0)
        throw new Error(
          `${label} has the checkpoints ${saved.join(', ')} for ${table}, and it is not known which are those of its event ${mapping.id}: delete the others with flotilla streams forget`,
        );
      named.push({ ...mapping, id: id ?? `${label}.stream${i === 0 ? '' : i + 1}` });
    }
  }
  return { ...declared, mappings: named };
}
