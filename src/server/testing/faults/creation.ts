import {
  asList,
  asObject,
  asString,
  type Document,
  failure,
  type Outcome,
  outputOf,
  type SeenRequest,
  success,
} from '../seen-request.ts';
import { type FaultKind, HOW_OFTEN, ON_ITEMS } from './fault-kind.ts';

type Phase = 'creating' | 'updating' | 'allocating' | 'backfilling';

/** Each phase of a change lasts for one period. */
interface Creation {
  readonly phases: readonly Phase[];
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
      const { phases = [], beganAt = 0 } = creations.get(table) ?? {};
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
      const [member = '', description] = Object.entries(output)[0] ?? [];
      if (request.operation === 'DeleteTable') creations.delete(table);
      else {
        const phases = phasesOf(request, index, asObject(description));
        // A change of the table does not end the backfill of an index.
        const isFree = index !== undefined || phaseOf(table) === undefined;
        if (phases && isFree && strikes()) creations.set(table, { phases, index, beganAt: now() });
      }
      const phase = phaseOf(table);
      if (!phase) return outcome;
      const changed = describedIn(phase, asObject(description), creations.get(table)?.index);
      return success(request, { ...output, [member]: changed });
    };
  },
};

/** Undefined if the table stays ACTIVE in DynamoDB, or the change is slow here too, as that of replicas is. */
function phasesOf(
  { operation, input }: SeenRequest,
  index: string | undefined,
  description: Document,
): readonly Phase[] | undefined {
  if (operation === 'CreateTable') return ['creating'];
  if (index !== undefined) return ['allocating', 'backfilling'];
  const isUpdating = operation === 'UpdateTable' && description['TableStatus'] === 'UPDATING';
  return isUpdating && !input['ReplicaUpdates'] ? ['updating'] : undefined;
}

/** Why DynamoDB refuses to change or delete the table in this phase. */
function obstacleIn(
  phase: Phase,
  request: SeenRequest,
  table: string | undefined,
  created: string | undefined,
): string | undefined {
  if (phase === 'creating') return `Table is being created: ${table}`;
  if (phase === 'updating') return `Table: ${table} is in the process of being updated.`;
  if (request.operation === 'DeleteTable')
    return 'Cannot delete table while indexes are being created, updated, or deleted.';
  if (indexCreatedBy(request) === created)
    return `Index is being created.  Table: ${table} Index: ${created}`;
  return phase === 'allocating' ? `Table is being updated: ${table}` : undefined;
}

function indexCreatedBy({ input }: SeenRequest): string | undefined {
  const updates = [input['GlobalSecondaryIndexUpdates'], input['VectorIndexUpdates']]
    .flatMap(asList)
    .map(asObject);
  return asString(asObject(updates.find((update) => update['Create'])?.['Create'])['IndexName']);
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
    const obstacle = obstacleIn(phase, request, table, created);
    if (obstacle === undefined) return undefined;
    const message = `Attempt to change a resource which is still in use: ${obstacle}`;
    return failure(request, 'ResourceInUseException', message);
  }
  if (!ON_ITEMS.includes(operation)) return undefined;
  if (phase === 'creating')
    return failure(request, 'ResourceNotFoundException', 'Requested resource not found');
  if (phase === 'updating' || index !== created) return undefined;
  const reason =
    phase === 'allocating'
      ? 'The table does not have the specified index'
      : operation === 'SearchVectors'
        ? 'Cannot search backfilling vector index'
        : 'Cannot read from backfilling global secondary index';
  return failure(request, 'ValidationException', `${reason}: ${index}`);
}

function describedIn(phase: Phase, table: Document, created: string | undefined): Document {
  if (phase === 'updating') return { ...table, TableStatus: 'UPDATING' };
  const TableStatus = { creating: 'CREATING', allocating: 'UPDATING', backfilling: 'ACTIVE' }[
    phase
  ];
  const Backfilling = phase === 'creating' ? undefined : phase === 'backfilling';
  const described = (member: string) =>
    table[member] &&
    asList(table[member])
      .map(asObject)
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
