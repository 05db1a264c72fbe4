import { policyRevision } from '../../../state/controller/index.ts';
import { isAllowed } from '../access/authorize.ts';
import { optional, required, structure } from '../decode/collections.ts';
import { boolean, string } from '../decode/shape.ts';
import { jsonBytes } from '../encode/body.ts';
import { ApiError } from '../errors.ts';
import { tableOfArn } from '../plan/resource.ts';
import { bindPolicy, changePolicy, planPolicy, policyNotFound } from '../plan/resource-policy.ts';
import { operation } from './operation.ts';

const ResourceArn = required(string({ min: 1, max: 1283 }));
const ExpectedRevisionId = optional(string({ min: 1, max: 255 }));

export const getResourcePolicy = operation(
  'GetResourcePolicy',
  structure('GetResourcePolicyInput', { ResourceArn }),
  async (parameters, call) => {
    const table = await tableOfArn(call, parameters.ResourceArn);
    if (!table.spec.policy) throw policyNotFound();
    return jsonBytes({ Policy: table.spec.policy.text, RevisionId: policyRevision(table) });
  },
);

export const putResourcePolicy = operation(
  'PutResourcePolicy',
  structure('PutResourcePolicyInput', {
    ResourceArn,
    Policy: required(string()),
    ExpectedRevisionId,
    ConfirmRemoveSelfResourceAccess: optional(boolean()),
  }),
  async (parameters, call) => {
    const table = await tableOfArn(call, parameters.ResourceArn);
    const policy = await bindPolicy(call, planPolicy(parameters.Policy), table.spec.policy);
    if (
      !parameters.ConfirmRemoveSelfResourceAccess &&
      !isAllowed(call, 'PutResourcePolicy', { ...table.spec, policy })
    ) {
      throw new ApiError(
        'AccessDeniedException',
        'The new resource policy will not allow you to update the resource policy in the future.',
      );
    }
    return jsonBytes({
      RevisionId: await changePolicy(call, table, policy, parameters.ExpectedRevisionId),
    });
  },
);

export const deleteResourcePolicy = operation(
  'DeleteResourcePolicy',
  structure('DeleteResourcePolicyInput', { ResourceArn, ExpectedRevisionId }),
  async (parameters, call) => {
    const table = await tableOfArn(call, parameters.ResourceArn);
    await changePolicy(call, table, undefined, parameters.ExpectedRevisionId);
    return jsonBytes({ RevisionId: table.spec.policy && policyRevision(table) });
  },
);
