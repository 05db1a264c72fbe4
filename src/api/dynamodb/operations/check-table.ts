import { RECOVERY_DAYS_MAX } from '../../../cluster/backups/index.ts';
import { DYNAMODB_ACTIONS } from '../../policy/index.ts';
import { authorize, authorizeTable, isAllowed, type ProtectedTable } from '../access/authorize.ts';
import type { Call } from '../call.ts';
import { list, optional, required, structure } from '../decode/collections.ts';
import { boolean, type Decoded, integer, oneOf, string } from '../decode/shape.ts';
import { jsonBytes } from '../encode/body.ts';
import { ApiError, validationError } from '../errors.ts';
import { checkEncryption } from '../plan/encryption.ts';
import { bindPolicy, planPolicy } from '../plan/resource-policy.ts';
import { presentTable } from '../plan/table.ts';
import { settingsParameters } from '../plan/table-settings.ts';
import { planTags, tagKey, tagList } from '../plan/tags.ts';
import { operation } from '../request/operation.ts';
import { createParameters, planTable } from './create-table.ts';
import { checkPeer } from './replica-updates.ts';

/** Of the input of a call, the members that a cluster may refuse although the resulting table is valid. */
const planned = structure('PlannedCall', {
  Operation: required(oneOf(...DYNAMODB_ACTIONS)),
  Tags: optional(tagList),
  TagKeys: optional(list(tagKey)),
  Policy: optional(string()),
  IsOfStream: optional(boolean()),
  RecoveryDays: optional(integer({ min: 0, max: RECOVERY_DAYS_MAX })),
  Region: optional(string()),
  SSESpecification: settingsParameters.SSESpecification,
});

const input = structure('FlotillaCheckTableInput', {
  ...createParameters,
  Calls: required(list(planned, { max: 200 })),
});

/**
 * For `flotilla apply`: checks a table as CreateTable would, and then the `Calls` that are to make it so, and changes nothing. The output has the
 * index of the first `Call` that would be refused, and the `Reason`.
 */
export const checkTable = operation('FlotillaCheckTable', input, async (parameters, call) => {
  const { name, tags } = planTable(parameters);
  let table: ProtectedTable = (await presentTable(call, name))?.spec ?? { name, tags };
  authorizeTable(call, table);
  for (const [Call, one] of parameters.Calls.entries()) {
    try {
      // The audit log must not show actions that were only asked about.
      table = await after(
        { ...call, trail: undefined },
        one.Operation === 'CreateTable' ? { name, tags } : table,
        one,
      );
    } catch (error) {
      if (!(error instanceof ApiError) || !/^(Validation|AccessDenied)/.test(error.name))
        throw error;
      return jsonBytes({ Call, Reason: error.message });
    }
  }
  return jsonBytes({});
});

/** Rejects if the call would be refused. A new policy decides the calls that follow it. */
async function after(
  call: Call,
  table: ProtectedTable,
  one: Decoded<typeof planned>,
): Promise<ProtectedTable> {
  const { Operation, Policy, IsOfStream, Region } = one;
  const requestTags = planTags(one.Tags ?? []);
  const factsOf = () => ({
    requestTags,
    tagKeys: one.TagKeys ?? requestTags.map(({ key }) => key),
  });
  // The rights to a stream depend on its label, which a new one does not have yet.
  if (!IsOfStream) authorize(call, Operation, table, factsOf);
  if (one.Tags) authorize(call, 'TagResource', table, factsOf);
  checkEncryption(call, one.SSESpecification?.Enabled === true);
  if (one.RecoveryDays && !call.backups?.hasStore)
    throw validationError('This node runs without --backup-store');
  if (Region !== undefined) checkPeer(call, table, Region);
  if (Policy === undefined)
    return Operation === 'DeleteResourcePolicy' && !IsOfStream
      ? { ...table, policy: undefined }
      : table;
  const text = planPolicy(Policy);
  // Binding shows which keys exist, which only those may learn who can set a policy.
  if (IsOfStream && !isAllowed(call, 'PutResourcePolicy', table)) return table;
  authorize(call, 'PutResourcePolicy', table, factsOf);
  const next = { ...table, policy: await bindPolicy(call, text) };
  if (IsOfStream) return table;
  if (Operation === 'CreateTable' || isAllowed(call, 'PutResourcePolicy', next)) return next;
  throw validationError('The new policy would not allow this key to change the policy again');
}
