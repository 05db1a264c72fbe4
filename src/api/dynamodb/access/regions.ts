import type { Gate, MessageEffect } from '../../../cluster/regions/index.ts';
import { type Caller, REPLICATE, rightsOf, type Source } from '../../policy/index.ts';
import { defaultArn } from '../arn.ts';
import type { AuditTrail } from '../audit-trail.ts';

/** The actions under which the audit log records the messages of another region. */
const ACTIONS: Readonly<Record<MessageEffect, string>> = {
  create: 'CreateTable',
  delete: 'DeleteTable',
  settings: 'UpdateTable',
  write: 'BatchWriteItem',
  read: 'DescribeTable',
};

/** Decides whether the caller may act for another region on a table, which need not exist yet. */
export function replicationGate(
  caller: Caller | undefined,
  source: Source | undefined,
  trail: AuditTrail,
): Gate {
  return (name, table, intent) => {
    trail.note(defaultArn(name), ACTIONS[intent]);
    if (caller === undefined) return true;
    const verdictOn = (action: string) => {
      const rights = rightsOf(caller, action, defaultArn(name), table?.spec.policy);
      return typeof rights === 'string'
        ? rights
        : rights({ source, resourceTags: table?.spec.tags ?? [] });
    };
    if (verdictOn(REPLICATE) !== 'allowed') return false;
    // The right to replicate includes the deletion, but an explicit Deny holds for a peer as for any client.
    return intent === 'delete' && verdictOn('dynamodb:DeleteTable').startsWith('denied')
      ? 'protected'
      : true;
  };
}
