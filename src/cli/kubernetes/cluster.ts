// Requests to the nodes. Unlike those of ../endpoint.ts they never exit, since pods come and go behind a service.

import type { ClusterStatus } from '../../cluster/node/index.ts';
import type { CommandAnswer, OperatorCommand } from '../../server/http/index.ts';
import { hostOf } from '../../state/controller/index.ts';
import { jsonIn } from '../../tools/client/portable.ts';
import { completeStatus } from '../endpoint.ts';
import { send } from '../send.ts';
import { waitOut } from './waiting.ts';

/** How long a request is repeated. This outlasts an election, and a pod that has stopped but is still behind the service. */
const PATIENCE_MS = 15_000;

export type NodeInStatus = ClusterStatus['nodes'][number];

/** Asks once. Resolves with the reason if there is no status of a cluster. */
export async function tryStatus(endpoint: string): Promise<ClusterStatus | string> {
  const answer = await ask<ClusterStatus>(endpoint, '/_flotilla/status?limit=0');
  if (typeof answer === 'string') return answer;
  if (!answer.document.nodes) return answer.summary;
  const status = completeStatus(answer.document as ClusterStatus);
  return status.configNumber === 0 ? `the node at ${endpoint} has no map of a cluster` : status;
}

export async function statusOf(endpoint: string): Promise<ClusterStatus> {
  let status: ClusterStatus | string = '';
  await waitOut(performance.now() + PATIENCE_MS, async () => {
    status = await tryStatus(endpoint);
    return typeof status === 'string' ? status : undefined;
  });
  if (typeof status === 'string') throw new Error(status);
  return status;
}

/** Rejects unless the command has taken effect. The command must be one that may be repeated. */
export async function order(endpoint: string, command: OperatorCommand): Promise<void> {
  const failure = await waitOut(performance.now() + PATIENCE_MS, async () => {
    const answer = await ask<CommandAnswer>(endpoint, '/_flotilla/commands', command);
    if (typeof answer === 'string') return answer;
    const { outcome, reason } = answer.document;
    if (outcome === 'refused' || outcome === 'malformed')
      throw new Error(`the cluster refuses ${command.kind}: ${reason}`);
    return outcome === 'done' ? undefined : answer.summary;
  });
  if (failure !== undefined) throw new Error(failure);
}

/** The nodes of a pod: one for each of its processes. */
export function nodesOfPod({ nodes }: ClusterStatus, pod: string): readonly NodeInStatus[] {
  return nodes.filter((node) => hostOf(node) === pod);
}

/** The nodes that have a replica, or are to get one. */
export function holders({ groups }: ClusterStatus): ReadonlySet<string> {
  return new Set(groups.flatMap(({ lag }) => Object.keys(lag)));
}

async function ask<Answer>(
  endpoint: string,
  path: string,
  document?: object,
): Promise<{ document: Partial<Answer>; summary: string } | string> {
  try {
    const { status, text } = await send(new URL(path, endpoint), document);
    return { document: Object(jsonIn(text)), summary: `${endpoint} answers ${status}: ${text}` };
  } catch (error) {
    const { message, code } = error as NodeJS.ErrnoException;
    return `no node answers at ${endpoint}: ${message.trim() || code}`;
  }
}
