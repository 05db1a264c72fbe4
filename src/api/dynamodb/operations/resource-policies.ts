import type { CallReceipt } from '../../../state/controller/index.ts';
import { optional, required, structure } from '../decode/collections.ts';
import { boolean, string } from '../decode/shape.ts';
import { jsonBytes } from '../encode/body.ts';
import { ApiError } from '../errors.ts';
import {
  bindPolicy,
  changePolicy,
  planPolicy,
  policyNotFound,
  shownPolicy,
} from '../plan/resource-policy.ts';
import { operation } from '../request/operation.ts';
import { policyHolderOf } from './policy-holder.ts';

const ResourceArn = required(string({ min: 1, max: 1283 }));
const ExpectedRevisionId = optional(string({ min: 1, max: 255 }));

export const getResourcePolicy = operation(
  'GetResourcePolicy',
  structure('GetResourcePolicyInput', { ResourceArn }),
  async (parameters, call) => {
    const holder = await policyHolderOf(call, parameters.ResourceArn);
    if (!holder.policy) throw policyNotFound(holder.arn);
    return jsonBytes({ Policy: shownPolicy(holder.policy.text), RevisionId: holder.revision });
  },
);

/** The note is the revision that was stored or deleted. */
const replay = ({ note }: CallReceipt) => jsonBytes({ RevisionId: note });

export const putResourcePolicy = operation(
  'PutResourcePolicy',
  structure('PutResourcePolicyInput', {
    ResourceArn,
    Policy: required(string()),
    ExpectedRevisionId,
    ConfirmRemoveSelfResourceAccess: optional(boolean()),
  }),
  async (parameters, call) => {
    const holder = await policyHolderOf(call, parameters.ResourceArn);
    const policy = await bindPolicy(call, planPolicy(parameters.Policy), holder.policy);
    if (!parameters.ConfirmRemoveSelfResourceAccess && !holder.isReplaceable(policy)) {
      throw new ApiError(
        'AccessDeniedException',
        'The new resource policy will not allow you to update the resource policy in the future.',
      );
    }
    return jsonBytes({
      RevisionId: await changePolicy(holder, policy, parameters.ExpectedRevisionId),
    });
  },
  replay,
);

export const deleteResourcePolicy = operation(
  'DeleteResourcePolicy',
  structure('DeleteResourcePolicyInput', { ResourceArn, ExpectedRevisionId }),
  async (parameters, call) => {
    const holder = await policyHolderOf(call, parameters.ResourceArn);
    await changePolicy(holder, undefined, parameters.ExpectedRevisionId);
    return jsonBytes({ RevisionId: holder.policy && holder.revision });
  },
  replay,
);
