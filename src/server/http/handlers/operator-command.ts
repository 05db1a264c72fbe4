import { utf8Text } from '../../../base/bytes/index.ts';
import {
  type GroupId,
  type NodeName,
  OPERATOR_KINDS,
  type OperatorRequest,
} from '../../../state/controller/index.ts';

/** The commands that operators may send. The controller's other commands come from nodes only. */
export type OperatorCommand =
  | OperatorRequest
  /**
   * Continues without nodes that are lost for good and, with `loseData`, without the data that only
   * they had. `loseGroups` also gives up the groups of which no replica is left.
   */
  | {
      readonly kind: 'forget-nodes';
      readonly nodes: readonly NodeName[];
      readonly loseData: boolean;
      readonly loseGroups?: true;
    };

const KINDS: readonly OperatorCommand['kind'][] = [...OPERATOR_KINDS, 'forget-nodes'];
const ID_MAX = 0xffff_ffff;
const GROUPS_MAX = 1_000;
/** With less, requests for the pieces of a snapshot would time out. */
const LIMIT_MIN = 1024 * 1024;
const HASH = /^[0-9a-f]{16}$/;
/** The names that the command line accepts. */
const NODE_NAME = /^[A-Za-z0-9][A-Za-z0-9_.-]{0,62}$/;

/**
 * Reads a command from a body of JSON, without members that do not belong to it. If it is
 * malformed, the result is one line that says what is wrong.
 */
export function readOperatorCommand(body: Uint8Array): OperatorCommand | string {
  let value: unknown;
  try {
    value = JSON.parse(utf8Text(body));
  } catch {
    return 'the body is not JSON';
  }
  if (!isRecord(value)) return 'the body is not an object';
  switch (value['kind']) {
    case 'join':
      return readJoin(value['groups']);
    case 'leave':
      return isListOf(value['groups'], isId)
        ? { kind: 'leave', groups: value['groups'] }
        : 'leave needs groups: a list of their numbers';
    case 'move-shard':
      return isId(value['shard']) && isId(value['to'])
        ? { kind: 'move-shard', shard: value['shard'], to: value['to'] }
        : 'move-shard needs shard and to: two numbers';
    case 'split-shard':
      return readSplit(value['shard'], value['at']);
    case 'merge-shards':
      return isId(value['shard']) && isId(value['next'])
        ? { kind: 'merge-shards', shard: value['shard'], next: value['next'] }
        : 'merge-shards needs shard and next: two numbers';
    case 'reopen-shard':
      return isId(value['shard'])
        ? { kind: 'reopen-shard', shard: value['shard'] }
        : 'reopen-shard needs shard: a number';
    case 'drain-node':
    case 'undrain-node':
    case 'remove-node':
      return isNodeName(value['node'])
        ? { kind: value['kind'], node: value['node'] }
        : `${value['kind']} needs node: its name`;
    case 'limit-background':
      return readLimit(value['bytesPerSecond']);
    case 'prefer-zone':
      return value['zone'] === null || typeof value['zone'] === 'string'
        ? { kind: 'prefer-zone', zone: value['zone'] }
        : 'prefer-zone needs zone: its name, or null';
    case 'abandon-replica':
      return typeof value['table'] === 'string'
        ? { kind: 'abandon-replica', table: value['table'] }
        : 'abandon-replica needs table: its name';
    case 'forget-nodes':
      return isListOf(value['nodes'], isNodeName)
        ? {
            kind: 'forget-nodes',
            nodes: value['nodes'],
            loseData: value['loseData'] === true,
            ...(value['loseGroups'] === true && { loseGroups: true }),
          }
        : 'forget-nodes needs nodes: a list of their names';
    default:
      return `kind must be ${KINDS.slice(0, -1).join(', ')} or ${KINDS.at(-1)}`;
  }
}

function readLimit(bytesPerSecond: unknown): OperatorCommand | string {
  const isRate = typeof bytesPerSecond === 'number' && Number.isSafeInteger(bytesPerSecond);
  return bytesPerSecond === null || (isRate && bytesPerSecond >= LIMIT_MIN)
    ? { kind: 'limit-background', bytesPerSecond }
    : `limit-background needs bytesPerSecond: a whole number of at least ${LIMIT_MIN}, or null`;
}

function readSplit(shard: unknown, at: unknown): OperatorCommand | string {
  if (!isId(shard)) return 'split-shard needs shard: a number';
  if (at === undefined) return { kind: 'split-shard', shard };
  return typeof at === 'string' && HASH.test(at)
    ? { kind: 'split-shard', shard, at }
    : 'split-shard takes at: a hash, 16 hex digits in lower case';
}

function readJoin(groups: unknown): OperatorCommand | string {
  if (!isListOf(groups, isRecord)) return 'join needs groups: a list of {id, nodes}';
  const read: { id: GroupId; nodes: readonly string[] }[] = [];
  for (const { id, nodes = [] } of groups) {
    if (!isId(id)) return 'join needs the id of each group: a number';
    if (!(Array.isArray(nodes) && nodes.every(isNodeName))) {
      return `join needs the nodes of group ${id}: a list of their names`;
    }
    read.push({ id, nodes });
  }
  return { kind: 'join', groups: read };
}

function isRecord(value: unknown): value is Readonly<Record<string, unknown>> {
  return typeof value === 'object' && value !== null && !Array.isArray(value);
}

function isListOf<T>(value: unknown, isOne: (one: unknown) => one is T): value is readonly T[] {
  return (
    Array.isArray(value) && value.length > 0 && value.length <= GROUPS_MAX && value.every(isOne)
  );
}

function isId(value: unknown): value is number {
  return Number.isInteger(value) && Number(value) > 0 && Number(value) <= ID_MAX;
}

function isNodeName(value: unknown): value is string {
  return typeof value === 'string' && NODE_NAME.test(value);
}
