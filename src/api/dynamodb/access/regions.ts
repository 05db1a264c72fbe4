import type { Table } from '../../../state/controller/index.ts';
import { type Caller, REPLICATE, rightsOf, type Source } from '../../policy/index.ts';
import { defaultArn } from '../arn.ts';

/** Whether the caller may speak for another region about the table of this name, which need not exist yet. */
export function mayReplicate(
  caller: Caller | undefined,
  source: Source | undefined,
  name: string,
  table: Table | undefined,
): boolean {
  if (caller === undefined) return true;
  const rights = rightsOf(caller, REPLICATE, defaultArn(name), table?.spec.policy);
  return (
    (typeof rights === 'string'
      ? rights
      : rights({ source, resourceTags: table?.spec.tags ?? [] })) === 'allowed'
  );
}
