import { type Failure, UNAVAILABLE } from '../../../cluster/router/index.ts';
import { type Table, visibleStatus } from '../../../state/controller/index.ts';
import type { RequestContext } from '../../policy/index.ts';
import { authorizeMissing, authorizeTable } from '../access/authorize.ts';
import { isArn, refuseOtherAccounts, tableNameOfArn } from '../arn.ts';
import type { Call } from '../call.ts';
import { ApiError, validationError } from '../errors.ts';

const NOT_FOUND = 'Requested resource not found';

/** This node knew the table, but it is gone. Nothing was done. */
class TableGoneError extends ApiError {
  constructor() {
    super('ResourceNotFoundException', NOT_FOUND);
  }
}

/**
 * Runs `use` with the table for reading and writing items, at once if the table is known. Throws
 * the errors of `use` or rejects with them, and rejects with ResourceNotFoundException if there is
 * no such table. If the table that this node knew is gone, another one may have its name by now:
 * then `use` runs once more.
 */
export function withTable<T>(
  call: Call,
  named: string,
  use: (table: Table) => Promise<T>,
  index?: string,
): Promise<T> {
  const name = isArn(named) ? ownName(call, named) : named;
  const found = findTable(call, name);
  if (found instanceof Promise)
    return found.then((table) => use(readable(call, table, name, index)));
  return use(noteTable(call, found)).catch(async (error: unknown) => {
    if (!(error instanceof TableGoneError)) throw error;
    return use(readable(call, await call.database.findTable(name, found.id), name, index));
  });
}

function ownName({ arnScope }: Call, arn: string): string {
  refuseOtherAccounts([arn], arnScope);
  return tableNameOfArn(arn);
}

/**
 * Like `withTable`, for a read that may name an index. Another node may have shown the index as ACTIVE, while the map of this one is older.
 * Therefore the controller is asked before an index counts as missing or incomplete.
 */
export function withIndexedTable<T>(
  call: Call,
  named: string,
  index: string | undefined,
  use: (table: Table) => Promise<T>,
): Promise<T> {
  if (index === undefined) return withTable(call, named, use);
  return withTable(
    call,
    named,
    async (known) => {
      const { name } = known.spec;
      const table = canRead(known, index)
        ? known
        : readable(call, await call.database.findTable(name, known.id), name, index);
      if (call.trace && table.spec.globalIndexes?.some((one) => one.name === index))
        call.trace.guessedTable = `${table.spec.name}/${index}`;
      return use(table);
    },
    index,
  );
}

function canRead(
  { spec: { localIndexes = [], globalIndexes = [] } }: Table,
  index: string,
): boolean {
  return (
    localIndexes.some(({ name }) => name === index) ||
    globalIndexes.some(({ name, filled, isDeleted }) => name === index && !filled && !isDeleted)
  );
}

/**
 * Like `withTable`, for several tables, by the names (or ARNs) that the request uses. Tables that may be missing are left out if they are.
 */
export async function withTables<T>(
  call: Call,
  names: readonly string[],
  use: (tables: Tables) => Promise<T>,
  need: Presence = 'all',
): Promise<T> {
  const distinct = [...new Set(names)];
  if (distinct.some(isArn)) refuseOtherAccounts(distinct, call.arnScope);
  const tables = await findTables(call, distinct, need);
  try {
    return await use(tables);
  } catch (error) {
    if (!(error instanceof TableGoneError)) throw error;
    // It is not known which table is gone.
    return use(await findTables(call, distinct, need, tables));
  }
}

type Presence = 'all' | 'may be missing';

export type Tables = Pick<ReadonlyMap<string, Table>, 'get'>;

async function findTables(
  call: Call,
  names: readonly string[],
  need: Presence,
  gone?: Tables,
): Promise<Tables> {
  const tables = new Map<string, Table>();
  // The tables that this node's map lacks share one request to the controller.
  const all = await Promise.all(
    names.map(async (name) => findTable(call, tableNameOfArn(name), gone?.get(name)?.id)),
  );
  for (const [i, name] of names.entries()) {
    const found = all[i] as Table | Failure;
    traceTable(call, name);
    const isMissing = 'kind' in found && found.kind === 'no-table';
    if (need === 'all' || !isMissing) tables.set(name, readable(call, found, tableNameOfArn(name)));
    else authorizeMissing(call, tableNameOfArn(name));
  }
  return { get: (name) => tables.get(traceTable(call, name)) };
}

/** Notes the table whose member of a batch or a transaction is being checked, so that a refusal is listed under it (O10). Returns the name. */
export function traceTable({ trace }: Call, name: string): string {
  if (trace) trace.guessedTable = tableNameOfArn(name);
  return name;
}

/** `table/index` has the entries of a global index, and the policies of the table would not guard it (Z2). */
function findTable(
  { database, trace }: Call,
  name: string,
  gone?: Table['id'],
): Table | Promise<Table | Failure> {
  if (name.includes('/')) return Promise.resolve({ kind: 'no-table', message: NOT_FOUND });
  const found = database.findTable(name, gone);
  return trace && found instanceof Promise ? trace.during('controller', found) : found;
}

function readable(call: Call, found: Table | Failure, name: string, index?: string): Table {
  if ('spec' in found) return noteTable(call, found);
  if (found.kind !== 'no-table') throw failureError(found);
  authorizeMissing(call, name, index);
  if (call.trace) call.trace.missingTable = name;
  throw tableNotFound();
}

/**
 * Finds the table in any status, for an operation on the table itself, and authorizes that. Throws
 * AccessDeniedException, or a ResourceNotFoundException that names the table.
 */
export async function describedTable(
  call: Call,
  name: string,
  facts?: RequestContext,
): Promise<Table> {
  const asked = call.database.catalogue.describeTable(name);
  const found = await (call.trace?.during('controller', asked) ?? asked);
  if ('kind' in found && found.kind !== 'no-table') throw failureError(found);
  authorizeTable(call, 'spec' in found ? found.spec : { name, tags: [] }, facts);
  if ('spec' in found) return noteTable(call, found);
  if (call.trace) call.trace.missingTable = name;
  throw tableNotFound(name);
}

/** Undefined if there is no table of this name. */
export async function presentTable({ database }: Call, name: string): Promise<Table | undefined> {
  const found = await database.catalogue.describeTable(name);
  if ('spec' in found) return found;
  if (found.kind === 'no-table') return undefined;
  throw failureError(found);
}

function noteTable(call: Call, table: Table): Table {
  call.table ??= table.spec.name;
  return table;
}

export function tableNotFound(name?: string): ApiError {
  const where = name === undefined ? '' : `: Table: ${name} not found`;
  return new ApiError('ResourceNotFoundException', `${NOT_FOUND}${where}`);
}

/** The error that tells the client why the cluster did not answer a read, or a write. SDKs retry the first two. */
export function failureError(failure: Failure, of: 'read' | 'write' = 'read'): ApiError {
  switch (failure.kind) {
    case 'overloaded':
      return new ApiError('ThrottlingException', `${failure.message} Nothing was done: try again.`);
    case 'unavailable': {
      const doubt = of === 'write' ? ', and the write may have taken effect' : '';
      const late = `The cluster did not answer in time${doubt}: try again`;
      return new ApiError('InternalServerError', failure === UNAVAILABLE ? late : failure.message);
    }
    case 'over-provisioned':
      return new ApiError('ProvisionedThroughputExceededException', failure.message);
    case 'over-maximum':
      return new ApiError('ThrottlingException', failure.message);
    case 'conflict':
      return new ApiError('TransactionConflictException', failure.message);
    case 'no-table':
      return new TableGoneError();
    case 'too-large':
      return validationError(failure.message);
  }
}

/** The error for a change of a table that is being changed otherwise. */
export function tableInUse(table: Table): ApiError {
  const change = { CREATING: 'created', ACTIVE: 'updated', DELETING: 'deleted' }[
    visibleStatus(table)
  ];
  return new ApiError(
    'ResourceInUseException',
    `Attempt to change a resource which is still in use: Table is being ${change}: ${table.spec.name}`,
  );
}
