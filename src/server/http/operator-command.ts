import { utf8Text } from '../../base/bytes/index.ts';
import {
  checked,
  integer,
  listOf,
  nullable,
  object,
  oneOf,
  orMessage,
  parsedJson,
  pick,
  type Shape,
  string,
  text,
} from '../../base/schema/index.ts';
import {
  type NodeName,
  OPERATOR_KINDS,
  type OperatorRequest,
  REPLICATION_FACTORS,
  type ReplicationFactor,
} from '../../state/controller/index.ts';
import { HASH_TEXT } from '../../state/item/index.ts';

/** The commands that operators may send. The controller's other commands come from nodes only. */
export type OperatorCommand =
  | OperatorRequest
  /**
   * Continues without nodes that are lost permanently and, with `loseData`, without the data that only
   * they had. `loseGroups` also gives up the groups of which no replica is left.
   */
  | {
      readonly kind: 'forget-nodes';
      readonly nodes: readonly NodeName[];
      readonly loseData: boolean;
      readonly loseGroups?: true;
    };

const KINDS: readonly OperatorCommand['kind'][] = [...OPERATOR_KINDS, 'forget-nodes'];
const GROUPS_MAX = 1_000;
/** With less, requests for the pieces of a snapshot would time out. */
const LIMIT_MIN = 1024 * 1024;

const id = integer(1, 0xffff_ffff);
const hash = text(HASH_TEXT);
/** The names that the command line accepts. */
export const nodeName = text(/^[A-Za-z0-9][A-Za-z0-9_.-]{0,62}$/);

/**
 * Reads a command from a body of JSON, without members that do not belong to it. If it is
 * malformed, the result is one line that says what is wrong.
 */
export function readOperatorCommand(body: Uint8Array): OperatorCommand | string {
  return orMessage(() => commandOf(parsedJson(utf8Text(body), 'the body')));
}

function commandOf(body: unknown): OperatorCommand {
  const given = checked(body, object, 'the body is not an object');
  const kind = checked(
    given['kind'],
    oneOf(...KINDS),
    `kind must be ${KINDS.slice(0, -1).join(', ')} or ${KINDS.at(-1)}`,
  );
  const needs = <T>(
    members: { readonly [Name in keyof T]: Shape<T[Name]> },
    wanted: string,
  ): NoInfer<T> =>
    checked(
      given,
      pick<T>(members),
      `${kind} needs ${Object.keys(members).join(' and ')}: ${wanted}`,
    );
  switch (kind) {
    case 'join': {
      const { groups } = needs({ groups: listOf(object, 1, GROUPS_MAX) }, 'a list of {id, nodes}');
      return { kind, groups: groups.map(joiningGroupOf) };
    }
    case 'leave':
      return { kind, ...needs({ groups: listOf(id, 1, GROUPS_MAX) }, 'a list of their numbers') };
    case 'move-shard':
      return { kind, ...needs({ shard: id, to: id }, 'two numbers') };
    case 'split-shard': {
      const { shard } = needs({ shard: id }, 'a number');
      if (given['at'] === undefined) return { kind, shard };
      const message = 'split-shard takes at: a hash, 16 hex digits in lower case';
      return { kind, shard, at: checked(given['at'], hash, message) };
    }
    case 'merge-shards':
      return { kind, ...needs({ shard: id, next: id }, 'two numbers') };
    case 'reopen-shard':
      return { kind, ...needs({ shard: id }, 'a number') };
    case 'drain-node':
    case 'undrain-node':
    case 'remove-node':
      return { kind, ...needs({ node: nodeName }, 'its name') };
    case 'limit-background': {
      const wanted = `a whole number of at least ${LIMIT_MIN}, or null`;
      return { kind, ...needs({ bytesPerSecond: nullable(integer(LIMIT_MIN)) }, wanted) };
    }
    case 'prefer-zone':
      return { kind, ...needs({ zone: nullable(string) }, 'its name, or null') };
    case 'set-replicas': {
      const replicas = REPLICATION_FACTORS.find((factor) => factor === given['replicas']);
      const message = `set-replicas needs replicas: ${REPLICATION_FACTORS.join(' or ')}`;
      return { kind, replicas: checked(replicas, integer(1), message) as ReplicationFactor };
    }
    case 'abandon-replica':
      return { kind, ...needs({ table: string }, 'its name') };
    case 'remove-replica':
      return { kind, ...needs({ table: string, peer: string }, 'two names') };
    case 'forget-nodes':
      return {
        kind,
        ...needs({ nodes: listOf(nodeName, 1, GROUPS_MAX) }, 'a list of their names'),
        loseData: given['loseData'] === true,
        ...(given['loseGroups'] === true && { loseGroups: true }),
      };
  }
}

function joiningGroupOf({ id: group, nodes = [] }: Readonly<Record<string, unknown>>) {
  const checkedId = checked(group, id, 'join needs the id of each group: a number');
  const message = `join needs the nodes of group ${checkedId}: a list of their names`;
  return { id: checkedId, nodes: checked(nodes, listOf(nodeName, 0, Infinity), message) };
}
