import type { ClusterStatus, StatusPage } from '../cluster/node/index.ts';
import type { CommandAnswer, OperatorCommand } from '../server/http/index.ts';
import { jsonIn, NODES_PATH, type NodeList } from '../tools/client/portable.ts';
import { Failure } from './fail.ts';
import { print } from './print.ts';
import { send } from './send.ts';

export const DEFAULT_ENDPOINT = 'http://127.0.0.1:8000';

/** A node has understood a request, and a repetition would not help. */
export class ClusterRefusal extends Failure {}

/** The options that `asking` gives to a command. */
export interface Asked {
  readonly endpoint: string;
  readonly masterKey?: string;
  readonly tlsCa?: string;
}

/**
 * Gets the output of `status --json` from a node. If there is no response, it rejects with a `Failure`.
 */
export async function fetchStatus(endpoint: string, page: StatusPage = {}): Promise<ClusterStatus> {
  const query = new URLSearchParams();
  for (const [name, value] of Object.entries(page))
    if (value !== undefined) query.set(name, `${value}`);
  const { status, text } = await ask(
    endpoint,
    `/_flotilla/status${query.size > 0 ? `?${query}` : ''}`,
  );
  const answer: Partial<ClusterStatus> = Object(jsonIn(text));
  if (status >= 300 || !answer.nodes) throw new Failure(`${endpoint} answers ${status}: ${text}`);
  return answer as ClusterStatus;
}

/** The region and the account of the cluster, which any key may ask for. */
export async function fetchPlace(endpoint: string): Promise<Pick<NodeList, 'region' | 'account'>> {
  const { status, text } = await ask(endpoint, NODES_PATH);
  const { region, account }: Partial<NodeList> = Object(jsonIn(text));
  if (status >= 300 || !region) throw new Failure(`${endpoint} answers ${status}: ${text}`);
  return { region, account };
}

/** Resolves with the reason if there is no status, or if the node has no map of a cluster. */
export async function tryStatus(endpoint: string): Promise<ClusterStatus | string> {
  try {
    const status = await fetchStatus(endpoint, { limit: 0 });
    return status.configNumber === 0 ? `the node at ${endpoint} has no map of a cluster` : status;
  } catch (error) {
    if (error instanceof Failure) return error.message;
    throw error;
  }
}

/** Sends a command of the operator. Prints `done` if it took effect. Otherwise it rejects with the reason. */
export async function command(
  endpoint: string,
  wanted: OperatorCommand,
  done: string,
): Promise<void> {
  const { findings = [] } = await answerTo(endpoint, '/_flotilla/commands', wanted);
  print(done, ...findings);
}

/** Returns the response if its outcome is `done`. Otherwise it rejects with the reason, by default after the outcome. */
export async function answerTo<Answer extends CommandAnswer>(
  endpoint: string,
  path: string,
  document?: object,
  { namesOutcome = true } = {},
): Promise<Answer> {
  const { status, text } = await ask(endpoint, path, document);
  // The text may not be that of a node that knows these commands.
  const answer: Partial<Answer> = Object(jsonIn(text));
  const { outcome, reason } = answer;
  if (outcome === 'done') return answer as Answer;
  if (!outcome) throw new Failure(`${endpoint} answers ${status}: ${text}`);
  const message = namesOutcome ? `${outcome}: ${reason}` : `${reason}`;
  throw ['refused', 'malformed'].includes(outcome)
    ? new ClusterRefusal(message)
    : new Failure(message);
}

/** The process that is removed may be the one that has the connection. Another one of its host then confirms the removal. */
function isRemoval(document: object | undefined): boolean {
  return document !== undefined && 'kind' in document && document.kind === 'remove-node';
}

/** Sends a GET, or a POST with the document. If there is no response, it rejects with a `Failure`. */
export async function ask(
  endpoint: string,
  path: string,
  document?: object,
): ReturnType<typeof send> {
  const attempt = () => send(new URL(path, endpoint), document);
  const answer = await attempt()
    .catch((error: NodeJS.ErrnoException) => {
      if (isRemoval(document) && error.code === 'ECONNRESET') return attempt();
      throw error;
    })
    .catch((error: NodeJS.ErrnoException) => {
      throw new Failure(`no node answers at ${endpoint}: ${error.message.trim() || error.code}`);
    });
  if ([400, 403].includes(answer.status) && answer.text.includes('MissingAuthenticationToken')) {
    if (answer.origin !== new URL(endpoint).origin) {
      throw new Failure(
        `${endpoint} redirects to a node that needs a signature: if you trust it, use --endpoint ${answer.origin}`,
      );
    }
    throw new Failure(
      `${endpoint} needs --master-key, or a key in AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY`,
    );
  }
  return answer;
}
