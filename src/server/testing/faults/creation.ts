import {
  type Document,
  failure,
  listOf,
  type Outcome,
  objectOf,
  outputOf,
  type SeenRequest,
  success,
  textOf,
} from '../seen-request.ts';
import { type FaultKind, HOW_OFTEN, ON_ITEMS } from './fault-kind.ts';

/** A table is `creating` for one period. An index that is added is `allocating` for one, and `backfilling` for another. */
type Phase = 'creating' | 'allocating' | 'backfilling';

interface Creation {
  readonly index: string | undefined;
  readonly beganAt: number;
}

/** The table or index is there at once. Until its phases are over, the API behaves as DynamoDB's does in them. */
export const slowCreation: FaultKind = {
  members: ['table', 'ms', ...HOW_OFTEN],
  needs: ['ms'],
  operations: ['CreateTable', 'UpdateTable', 'DeleteTable', 'DescribeTable', ...ON_ITEMS],
  begin({ ms = 0 }, { now }) {
    const creations = new Map<string | undefined, Creation>();
    const phaseOf = (table: string | undefined): Phase | undefined => {
      const { index, beganAt = Number.NEGATIVE_INFINITY } = creations.get(table) ?? {};
      const phases: Phase[] = index === undefined ? ['creating'] : ['allocating', 'backfilling'];
      return phases[Math.floor((now() - beganAt) / ms)];
    };
    return async ({ request, chosen, strikes, next }) => {
      for (const { table, index } of chosen) {
        const phase = phaseOf(table);
        const refusal =
          phase && refusalIn(phase, request, table, index, creations.get(table)?.index);
        if (refusal) return refusal;
      }
      const outcome = await next(request);
      const output = ON_ITEMS.includes(request.operation) ? undefined : outputOf(outcome);
      if (!output) return outcome;
      const [{ table }] = chosen;
      const index = indexCreatedBy(request);
      if (request.operation === 'DeleteTable') creations.delete(table);
      else if ((request.operation === 'CreateTable' || index !== undefined) && strikes())
        creations.set(table, { index, beganAt: now() });
      const phase = phaseOf(table);
      const [member = '', description] = Object.entries(output)[0] ?? [];
      if (!phase) return outcome;
      const changed = describedIn(phase, objectOf(description), creations.get(table)?.index);
      return success(request, { ...output, [member]: changed });
    };
  },
};

function indexCreatedBy({ input }: SeenRequest): string | undefined {
  const updates = [input['GlobalSecondaryIndexUpdates'], input['VectorIndexUpdates']]
    .flatMap(listOf)
    .map(objectOf);
  return textOf(objectOf(updates.find((update) => update['Create'])?.['Create'])['IndexName']);
}

function refusalIn(
  phase: Phase,
  request: SeenRequest,
  table: string | undefined,
  index: string | undefined,
  created: string | undefined,
): Outcome | undefined {
  const { operation } = request;
  if (operation === 'UpdateTable' || operation === 'DeleteTable') {
    if (phase === 'backfilling') return undefined;
    const state = phase === 'creating' ? 'Table is being created' : 'Table is being updated';
    const message = `Attempt to change a resource which is still in use: ${state}: ${table}`;
    return failure(request, 'ResourceInUseException', message);
  }
  if (!ON_ITEMS.includes(operation)) return undefined;
  if (phase === 'creating')
    return failure(request, 'ResourceNotFoundException', 'Requested resource not found');
  if (index !== created) return undefined;
  const reason =
    phase === 'allocating'
      ? 'The table does not have the specified index'
      : operation === 'SearchVectors'
        ? 'Cannot search backfilling vector index'
        : 'Cannot read from backfilling global secondary index';
  return failure(request, 'ValidationException', `${reason}: ${index}`);
}

function describedIn(phase: Phase, table: Document, created: string | undefined): Document {
  const TableStatus = { creating: 'CREATING', allocating: 'UPDATING', backfilling: 'ACTIVE' }[
    phase
  ];
  const Backfilling = phase === 'creating' ? undefined : phase === 'backfilling';
  const described = (member: string) =>
    table[member] &&
    listOf(table[member])
      .map(objectOf)
      .map((index) =>
        phase === 'creating' || index['IndexName'] === created
          ? { ...index, IndexStatus: 'CREATING', Backfilling }
          : index,
      );
  return {
    ...table,
    TableStatus,
    GlobalSecondaryIndexes: described('GlobalSecondaryIndexes'),
    VectorIndexes: described('VectorIndexes'),
  };
}
