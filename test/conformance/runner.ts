import { inspect, isDeepStrictEqual } from 'node:util';
import { type Body, type Call, type Case, type Expected, type Json, OWN } from './case.ts';
import { ITEMS, TABLES } from './tables.ts';

/** The response of a server: a body, or an error. */
export type Answer = (
  | { readonly kind: 'answer'; readonly body: Json }
  | { readonly kind: 'error'; readonly name: string; readonly message: string }
) & {
  /** The client had to send the request more than once, and each time may have had an effect. */
  readonly isRepeated?: boolean;
};

/** Sends one request. Rejects only if there is no response. */
export type Send = (operation: string, request: Body) => Promise<Answer>;

const AT_A_TIME = 24;
/** A case that fails starts again, if a request of it had to be repeated. */
const RUNS = 3;
/** For a response that takes a moment to be right. */
const TRIES = 1000;
/** Only a read may be repeated: a second write may have another answer. */
const READS = /^(Describe|List|Query|Scan|SearchVectors|ExecuteStatement {"Statement":"SELECT)/;

/** A server, or a cluster with one way to each node. */
export interface Target {
  readonly nodes: readonly [Send, ...Send[]];
  /** Waits a moment, until a table may be ready. Undefined if everything is ready at once. */
  readonly pause: Pause | undefined;
}

type Pause = () => Promise<void>;

/** Makes the tables and their items. */
export async function setUp({ nodes, pause }: Target): Promise<void> {
  const [send] = nodes;
  await inParallel(TABLES, async (table) => {
    await mustSucceed(send, ['CreateTable', table]);
    await whenActive(send, String(table['TableName']), pause);
  });
  await inParallel(ITEMS, (call) => mustSucceed(send, call));
  // After a consistent read, a node also has the items for all others.
  for (const node of nodes) {
    await inParallel(TABLES, ({ TableName }) =>
      mustSucceed(node, ['Scan', { TableName, ConsistentRead: true }]),
    );
  }
}

/** Runs the cases, each on one of the nodes, and returns a description of each that failed. */
export async function failuresOf(
  cases: readonly Case[],
  { nodes, pause }: Target,
): Promise<readonly string[]> {
  const failures: string[] = [];
  let turn = 0;
  await inParallel(cases, async (one) => {
    const failure = await failureOf(one, nodes[turn++ % nodes.length] as Send, pause);
    if (failure === undefined) return;
    failures.push(`${one.operation}: ${one.title} (${one.source})\n${failure}`);
  });
  return failures;
}

async function failureOf(
  one: Case,
  send: Send,
  pause: Pause | undefined,
): Promise<string | undefined> {
  for (let run = 1; ; run++) {
    let hasRepeats = false;
    const noting: Send = async (operation, request) => {
      const answer = await send(operation, request);
      hasRepeats ||= answer.isRepeated ?? false;
      return answer;
    };
    const failure = await runCase(one, noting, pause).catch(String);
    if (failure === undefined || !hasRepeats || run === RUNS) return failure;
  }
}

let lastOwn = 36 ** 2;

async function runCase(
  { operation, request, expected, before, after, isEventual }: Case,
  send: Send,
  pause: Pause | undefined,
): Promise<string | undefined> {
  const own = (++lastOwn).toString(36).slice(-OWN.length);
  for (const [name, body] of before) {
    await mustSucceed(send, [name, owned(body, own)]);
    if (/^(Create|Update)Table$/.test(name) && typeof body !== 'string') {
      await whenActive(send, String(body['TableName']).replaceAll(OWN, own), pause);
    }
  }
  for (const [name, body, wanted] of [[operation, request, expected] as const, ...after]) {
    const right = ownedExpected(wanted, own);
    const ask = () => send(name, owned(body, own));
    let answer = await ask();
    const tries = pause && isEventual && READS.test(`${name} ${JSON.stringify(body)}`) ? TRIES : 0;
    for (let i = 0; i < tries && !isExpected(answer, right); i++) {
      await pause?.();
      answer = await ask();
    }
    if (isExpected(answer, right)) continue;
    const shown = inspect(right, { depth: 12 });
    return `  ${name} ${cut(JSON.stringify(body))}\n  wants ${cut(shown)}\n  gets ${cut(inspect(answer, { depth: 12 }))}`;
  }
  return undefined;
}

const SHOWN_LENGTH_MAX = 1500;

function cut(text: string): string {
  return text.length > SHOWN_LENGTH_MAX ? `${text.slice(0, SHOWN_LENGTH_MAX)}…` : text;
}

function owned(body: Body, own: string): Body {
  return typeof body === 'string' ? body.replaceAll(OWN, own) : ownedJson(body, own);
}

function ownedJson(json: Json, own: string): Json {
  const text = JSON.stringify(json);
  return JSON.parse(text.replaceAll(OWN, own)) as Json;
}

function ownedExpected(expected: Expected, own: string): Expected {
  switch (expected.kind) {
    case 'equals':
      return { ...expected, answer: ownedJson(expected.answer, own) };
    case 'contains':
      return { ...expected, members: ownedJson(expected.members, own) };
    case 'refuses': {
      const { message } = expected;
      return {
        ...expected,
        message: typeof message === 'string' ? message.replaceAll(OWN, own) : message,
      };
    }
  }
}

function isExpected(answer: Answer, expected: Expected): boolean {
  if (expected.kind !== 'refuses') {
    if (answer.kind === 'error') return false;
    return expected.kind === 'equals'
      ? isDeepStrictEqual(answer.body, expected.answer)
      : hasMembers(answer.body, expected.members);
  }
  if (answer.kind !== 'error' || answer.name !== expected.error) return false;
  const { message } = expected;
  return typeof message === 'string' ? answer.message === message : message.test(answer.message);
}

/** Arrays have to have the same length. */
function hasMembers(value: unknown, wanted: unknown): boolean {
  if (wanted === null) return value === undefined;
  if (typeof wanted !== 'object') return value === wanted;
  if (typeof value !== 'object' || value === null) return false;
  if (Array.isArray(wanted) !== Array.isArray(value)) return false;
  if (Array.isArray(wanted) && Array.isArray(value) && wanted.length !== value.length) return false;
  const members = value as Json;
  return Object.entries(wanted).every(([name, one]) => hasMembers(members[name], one));
}

async function mustSucceed(send: Send, [operation, body]: Call): Promise<void> {
  const answer = await send(operation, body);
  if (answer.kind === 'answer') return;
  if (answer.isRepeated && answer.name === 'ResourceInUseException') return;
  throw new Error(`${operation} ${cut(JSON.stringify(body))}: ${answer.name}: ${answer.message}`);
}

/** Waits for the table and its indexes. */
async function whenActive(send: Send, name: string, pause: Pause | undefined): Promise<void> {
  for (;;) {
    const answer = await send('DescribeTable', { TableName: name });
    if (answer.kind === 'answer' && isActive(answer.body['Table'] as Description)) return;
    if (!pause) throw new Error(`${name} is not ready at once`);
    await pause();
  }
}

interface Description {
  readonly TableStatus: string;
  readonly GlobalSecondaryIndexes?: readonly { readonly IndexStatus: string }[];
}

function isActive({ TableStatus, GlobalSecondaryIndexes: indexes = [] }: Description): boolean {
  return TableStatus === 'ACTIVE' && indexes.every(({ IndexStatus }) => IndexStatus === 'ACTIVE');
}

async function inParallel<T>(list: readonly T[], run: (one: T) => Promise<void>): Promise<void> {
  const rest = list.values();
  const worker = async () => {
    for (const one of rest) await run(one);
  };
  await Promise.all(Array.from({ length: AT_A_TIME }, worker));
}
