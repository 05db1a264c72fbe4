import type { Table } from '../../../state/controller/index.ts';
import type { RequestContext } from '../../policy/index.ts';
import { refuseForeignArn, tableNameOfArn } from '../arn.ts';
import type { Call } from '../call.ts';
import { requiring } from '../decode/collections.ts';
import type { Shape } from '../decode/shape.ts';
import { isTableName } from '../decode/table-name.ts';
import { ApiError, validationError } from '../errors.ts';
import { describedTable } from './table.ts';

/**
 * The parameters of an operation on a resource. A request without one is refused before its other parameters are
 * examined.
 */
export function ofResource<I extends { readonly ResourceArn: string }>(input: Shape<I>): Shape<I> {
  return requiring('ResourceArn', 'Invalid TableArn', input);
}

/** The name of the table in an ARN. Throws an ApiError if it is not the ARN of a table of this region and account. */
export function tableNameOf({ arnScope }: Call, arn: string): string {
  const name = tableNameOfArn(arn);
  if (name === arn || !isTableName(name))
    throw validationError(`Invalid TableArn: Invalid ResourceArn provided as input ${arn}`);
  refuseForeignArn(arn, arnScope);
  return name;
}

/** Finds the table that an ARN names. Throws ValidationException or ResourceNotFoundException. */
export async function tableOfArn(call: Call, arn: string, facts?: RequestContext): Promise<Table> {
  return describedTable(call, tableNameOf(call, arn), facts).catch((error: unknown) => {
    if (!(error instanceof ApiError) || error.name !== 'ResourceNotFoundException') throw error;
    // UntagResource does not name it.
    const which = call.operation === 'UntagResource' ? '' : `: ResourceArn: ${arn} not found`;
    throw new ApiError('ResourceNotFoundException', `Requested resource not found${which}`);
  });
}
