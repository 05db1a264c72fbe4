import { canonicalKeyText, type KeySchemas } from '../key-schemas.ts';
import {
  asObject,
  type Document,
  internalRequest,
  type Outcome,
  outputOf,
  type SeenRequest,
  type Serve,
  success,
  tryWith,
} from '../seen-request.ts';
import { type BatchMember, membersOfBatch, type Target } from '../targets.ts';
import type { MatchedRequest } from './fault-kind.ts';

export const BATCHES: Readonly<
  Record<string, { readonly membersMax: number; readonly rest: string }>
> = {
  BatchGetItem: { membersMax: 100, rest: 'UnprocessedKeys' },
  BatchWriteItem: { membersMax: 25, rest: 'UnprocessedItems' },
};

const STATEMENTS_MAX = 25;
const MISTAKES = ['ValidationException', 'SerializationException', 'ResourceNotFoundException'];
const DENIED = 'AccessDeniedException';

/** False if the node refuses the batch for its length or for a duplicate, since a part of it might be valid. */
export async function isDivisible(
  { request, targets, serve }: MatchedRequest,
  schemas: KeySchemas,
): Promise<boolean> {
  if (targets.length > (BATCHES[request.operation]?.membersMax ?? STATEMENTS_MAX)) return false;
  const names = new Set<string>();
  for (const target of targets)
    names.add(canonicalKeyText(target.table, await schemas.keyOf(target, serve)));
  return names.size === targets.length;
}

/** Serves a batch, and returns the members in `left` as unprocessed. If these are all, the outcome is `refusal`. */
export async function servePart(
  { request, targets, chosen, next, serve }: MatchedRequest,
  left: ReadonlySet<Target>,
  refusal: Outcome,
): Promise<Outcome> {
  const { rest = '' } = BATCHES[request.operation] ?? {};
  const members = membersOfBatch(request.input);
  const partOf = (isLeft: boolean) =>
    members.filter((_, i) => left.has(targets[i] ?? chosen[0]) === isLeft);
  const asked = asObject(request.input['RequestItems']);
  if (await isRefused(request, partOf(true), serve)) return next(request);
  if (left.size === targets.length) return refusal;
  const outcome = await next(request.with({ RequestItems: batchOf(partOf(false), asked) }));
  const output = outputOf(outcome);
  if (!output) return outcome;
  const all = [...membersOfBatch({ RequestItems: output[rest] }), ...partOf(true)];
  const none = Object.fromEntries(Object.keys(asked).map((name) => [name, []]));
  const Responses = output['Responses'] && { ...none, ...asObject(output['Responses']) };
  return success(request, { ...output, Responses, [rest]: batchOf(all, asked) });
}

/**
 * Whether the node refuses one of these members, and with it the whole batch. Each write is tried with a condition that never holds, and
 * twice in one batch, which the node refuses for the duplicate only if the client's policy allows it.
 */
async function isRefused(
  request: SeenRequest,
  members: readonly BatchMember[],
  serve: Serve,
): Promise<boolean> {
  const asked = asObject(request.input['RequestItems']);
  const errorOf = async (some: readonly BatchMember[]) =>
    (await tryWith(serve, request, { RequestItems: batchOf(some, asked) })).error ?? '';
  if (request.operation === 'BatchGetItem')
    return [...MISTAKES, DENIED].includes(await errorOf(members));
  const verdicts = members.map(async (member) => {
    const { key, item } = member.target;
    const { error = '' } = await internalRequest(serve, item ? 'PutItem' : 'DeleteItem', {
      TableName: member.name,
      ...(item ? { Item: item } : { Key: key }),
      ConditionExpression: 'attribute_exists(a) AND attribute_not_exists(a)',
    });
    return MISTAKES.includes(error) || (await errorOf([member, member])) === DENIED;
  });
  return (await Promise.all(verdicts)).includes(true);
}

/** The `RequestItems` with these members. The keys of a table keep the other parameters that `asked` has for it. */
function batchOf(members: readonly BatchMember[], asked: Document): Document {
  const names = new Set(members.map(({ name }) => name));
  const entries = [...names].map((name) => {
    const own = members.filter((one) => one.name === name).map(({ member }) => member);
    return [name, Array.isArray(asked[name]) ? own : { ...asObject(asked[name]), Keys: own }];
  });
  return Object.fromEntries(entries);
}
