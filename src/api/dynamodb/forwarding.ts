import { utf8, utf8Text } from '../../base/bytes/index.ts';
import { type ArnScope, REGION } from '../policy/index.ts';
import { authorize, authorizeTable } from './access/authorize.ts';
import { defaultArn, tableArn } from './arn.ts';
import type { Call } from './call.ts';
import { parseBody } from './decode/json.ts';
import { isTableName } from './decode/table-name.ts';
import { ApiError, ERRORS, type ErrorName, validationError } from './errors.ts';
import { presentTable, tableNotFound } from './plan/table.ts';
import { refuseIfLate } from './table-calls.ts';

/** The route to the region for which a request is signed, if that is a peer of this one. */
export interface Forwarding {
  readonly region: string;
  /** Sends the request with the key that this cluster has for the peer. Resolves with undefined if there is no response. */
  send(body: string): Promise<{ readonly status: number; readonly text: string } | undefined>;
}

/**
 * Tools such as Terraform configure a replica by changing only their client's region. With a custom endpoint, these calls arrive here, and must
 * not act on this region's table (U8). The caller needs the same right as for that table.
 */
const FORWARDED: ReadonlySet<string> = new Set([
  'DescribeContinuousBackups',
  'DescribeContributorInsights',
  'DescribeTable',
  'DescribeTimeToLive',
  'GetResourcePolicy',
  'ListTagsOfResource',
  'TagResource',
  'UntagResource',
  'UpdateContinuousBackups',
  'UpdateContributorInsights',
  'UpdateTable',
  'UpdateTimeToLive',
]);

/** Handles a request that is signed for a peer's region. */
export function forwarded(call: Call, { region, send }: Forwarding): Promise<Uint8Array> {
  const { operation } = call;
  const parameters: Readonly<Record<string, unknown>> = FORWARDED.has(operation)
    ? Object(parseBody(call.body))
    : {};
  const updates = operation === 'UpdateTable' ? parameters['ReplicaUpdates'] : undefined;
  const action =
    updates === undefined ? undefined : actionOnOwnReplica(updates, call.arnScope.region);
  if (!FORWARDED.has(operation) || (updates !== undefined && !action))
    throw validationError(
      `The request is signed for ${region}, and this endpoint serves ${call.arnScope.region}. Send ${operation} to an endpoint of ${region}, or sign it for ${call.arnScope.region} or ${REGION}`,
    );
  const name = tableNameIn(parameters);
  const body = forPeer(parameters, { ...call.arnScope, region }) ?? utf8Text(call.body);
  const answer = async () => {
    const table = await presentTable(call, name);
    const guarded = table?.spec ?? { name, tags: [] };
    authorizeTable(call, guarded, factsOf(parameters));
    if (action) authorize(call, action, guarded);
    // `aws_dynamodb_table_replica` asks the source before this region has a replica, and after it has gone.
    const needsReplica = operation !== 'DescribeTable' && !action;
    if (needsReplica && !table?.replication?.peers.some((peer) => peer.region === region))
      throw tableNotFound(name);
    await refuseIfLate(call);
    const response = await send(body);
    if (response?.status === 200) return utf8(response.text);
    throw errorIn(response?.text, region);
  };
  return answer();
}

/**
 * Tools make the ARN of a replica from that of this region's table, but the peer may have another account. It knows the table by its
 * default ARN, too. Undefined if the request has no such ARN.
 */
function forPeer(
  parameters: Readonly<Record<string, unknown>>,
  peer: ArnScope,
): string | undefined {
  const name = tableNameIn(parameters);
  const member = ['TableName', 'ResourceArn'].find(
    (one) => parameters[one] === tableArn(peer, name),
  );
  return member && JSON.stringify({ ...parameters, [member]: defaultArn(name) });
}

const REPLICA_ACTIONS = new Map<
  string,
  'CreateTableReplica' | 'DeleteTableReplica' | 'UpdateTable'
>([
  ['Create', 'CreateTableReplica'],
  ['Delete', 'DeleteTableReplica'],
  ['Update', 'UpdateTable'],
]);

/** The right that the caller needs here. Undefined unless there is one update, and it concerns the replica of this region. */
function actionOnOwnReplica(updates: unknown, own: string) {
  const all = Array.isArray(updates)
    ? updates.flatMap((update) => Object.entries(Object(update)))
    : [];
  const [[kind, update] = ['']] = all;
  return all.length === 1 && Object(update).RegionName === own
    ? REPLICA_ACTIONS.get(kind)
    : undefined;
}

/** The peer must not be able to find another table in the request than the one that was authorized. */
function tableNameIn({ TableName, ResourceArn }: Readonly<Record<string, unknown>>): string {
  const names = [TableName, ResourceArn].flatMap((given) =>
    given === undefined ? [] : String(given).replace(/^arn:[^/]*:table\//, ''),
  );
  const [name = ''] = names;
  if (names.length !== 1 || !isTableName(name))
    throw validationError('A request for another region must name one table');
  return name;
}

/** Conditions on the tags of a request hold as they do for this region. */
function factsOf({ Tags, TagKeys }: Readonly<Record<string, unknown>>) {
  if (Array.isArray(TagKeys)) return { tagKeys: TagKeys.map(String) };
  if (!Array.isArray(Tags)) return {};
  const requestTags = Tags.map((tag) => ({ key: String(tag?.Key), value: String(tag?.Value) }));
  return { requestTags, tagKeys: requestTags.map(({ key }) => key) };
}

function errorIn(text: string | undefined, region: string): ApiError {
  try {
    const { __type: type, message, Message } = JSON.parse(text ?? '');
    const name = String(type).replace(/.*#/, '');
    if (Object.hasOwn(ERRORS, name))
      return new ApiError(name as ErrorName, String(message ?? Message));
  } catch {
    // It is not a response of the API.
  }
  return new ApiError(
    'InternalServerError',
    `The region ${region} did not answer, and a change may have taken effect: try again`,
  );
}
