import { noting, type SetPolicyOutcome } from '../../../cluster/router/index.ts';
import {
  policyRevision,
  streamPolicyRevision,
  type TablePolicy,
} from '../../../state/controller/index.ts';
import { isAllowed, mayUseStream } from '../access/authorize.ts';
import { isArn } from '../arn.ts';
import type { Call } from '../call.ts';
import { invalidValue } from '../errors.ts';
import { describedStream, guardOf } from '../streams/find.ts';
import { partsOfArn, streamLabel } from '../streams/names.ts';
import { tableNameOf } from './resource.ts';
import { describedTable, tableInUse } from './table.ts';

/** A table or a stream, as far as the operations on its resource policy need it. */
export interface PolicyHolder {
  readonly policy: TablePolicy | undefined;
  readonly revision: string;
  /** This member and the next one are for errors. */
  readonly arn: string;
  readonly subject: string;
  /** Why the policy cannot be changed now. */
  readonly obstacle?: Error | undefined;
  /** Whether the caller could replace this policy again. */
  isReplaceable(policy: TablePolicy): boolean;
  /** The receipt notes the new revision, or else the one that is deleted. */
  store(policy: TablePolicy | undefined, expected: string | undefined): Promise<SetPolicyOutcome>;
}

/** Finds what the ARN names, and authorizes the operation. Rejects with an ApiError. */
export async function policyHolderOf(call: Call, arn: string): Promise<PolicyHolder> {
  const { database } = call;
  if (partsOfArn(arn)) {
    const stream = await describedStream(call, arn);
    return {
      policy: stream.policy,
      revision: streamPolicyRevision(stream),
      arn,
      subject: `stream ${streamLabel(stream)}`,
      isReplaceable: (policy) =>
        mayUseStream(call, guardOf(call, stream), streamLabel(stream), policy),
      store: (policy, expected) =>
        database.catalogue.setStreamPolicy(
          stream,
          policy,
          expected,
          noting(call, streamPolicyRevision(stream)),
        ),
    };
  }
  if (!isArn(arn)) throw invalidValue(`ARNs must start with 'arn:': ${arn}`);
  if (arn.split(':')[2] !== 'dynamodb') throw invalidValue(`Invalid resource Arn: ${arn}`);
  const table = await describedTable(call, tableNameOf(call, arn));
  return {
    policy: table.spec.policy,
    revision: policyRevision(table),
    arn,
    subject: `table ${table.spec.name}`,
    obstacle: table.status === 'ACTIVE' ? undefined : tableInUse(table),
    isReplaceable: (policy) => isAllowed(call, 'PutResourcePolicy', { ...table.spec, policy }),
    store: (policy, expected) =>
      database.catalogue.setPolicy(
        table,
        policy?.text,
        expected,
        policy?.keys,
        noting(call, policyRevision(table)),
      ),
  };
}
