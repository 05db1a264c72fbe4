import { compareBytes, toLatin1 } from '../../base/bytes/index.ts';
import { wait } from '../../base/ports/index.ts';
import type { GroupId, TableId } from '../../state/controller/index.ts';
import { storagePlace } from '../../state/item/index.ts';
import {
  compareVersions,
  decodeResult,
  encodeCommand,
  isExpiry,
  type ReplicatedChange,
} from '../../state/store/index.ts';
import type { ClusterClient } from '../router/index.ts';

/** The limits of one command, which is applied in one turn (E9). */
const COMMAND_CHANGES = 100;
const COMMAND_BYTES = 128 * 1024;
/** The maximum number of commands of a message in flight to one group. */
const COMMANDS_IN_FLIGHT = 4;
/** Locks and moves usually end within this timeout. After it, the response asks the sender to retry. */
const TIMEOUT_MS = 2_000;
const PAUSE_MS = 20;

type Changes = readonly ReplicatedChange[];

/** Routes the changes of another region to the groups that own their keys. Resolves with the reason if some may not have arrived. */
export async function applyChanges(
  client: ClusterClient,
  table: TableId,
  feed: number,
  changes: Changes,
  checksExpiries = false,
): Promise<string | undefined> {
  const { clock } = client;
  let left = newestOf(changes);
  // Only the item shows whether its expiry is early, so that it must be installed first (U10).
  const expired = checksExpiries ? expiredItemsIn(changes, left) : [];
  const reason = expired.length > 0 ? await applyChanges(client, table, feed, expired) : undefined;
  if (reason !== undefined) return reason;
  const until = clock.monotonic() + TIMEOUT_MS;
  for (let pauseMs = PAUSE_MS; ; pauseMs *= 2) {
    const failed: ReplicatedChange[] = [];
    let obstacle: string | undefined;
    const propose = async (group: GroupId, part: Changes): Promise<void> => {
      const now = checksExpiries && part.some(isExpiry) ? client.timeOfDay() : undefined;
      const command = encodeCommand({ kind: 'apply-changes', feed, changes: part, now });
      const reply = await client.askLeader({ kind: 'propose', group, command });
      const outcome =
        reply?.kind === 'result' ? decodeResult(reply.result).kind : (reply?.kind ?? 'unavailable');
      if (outcome === 'too-heavy') {
        await propose(group, part.slice(0, part.length >> 1));
        await propose(group, part.slice(part.length >> 1));
      } else if (outcome !== 'done') {
        failed.push(...part);
        obstacle = `group ${group} answers ${outcome}`;
      }
    };
    const lanes = [...commandsByGroup(client, table, left)].flatMap(([group, commands]) =>
      Array.from({ length: COMMANDS_IN_FLIGHT }, async () => {
        for (let part = commands.shift(); part; part = commands.shift()) {
          if (clock.monotonic() < until) await propose(group, part);
          else failed.push(...part);
        }
      }),
    );
    await Promise.all(lanes);
    if (failed.length === 0) return undefined;
    if (clock.monotonic() + pauseMs >= until || client.cluster.isStopped)
      return obstacle ?? 'the groups are too slow';
    await wait(clock, pauseMs);
    left = failed.sort((a, b) => compareBytes(a.key, b.key));
  }
}

/** Returns the newest change of each key, sorted by key. */
function newestOf(changes: Changes): Changes {
  const newest = new Map<string, ReplicatedChange>();
  for (const change of changes) {
    const name = toLatin1(change.key);
    const known = newest.get(name);
    if (!known || compareVersions(change, known) > 0) newest.set(name, change);
  }
  return [...newest.values()].sort((a, b) => compareBytes(a.key, b.key));
}

/** The items whose expiries are among the newest changes. */
function expiredItemsIn(changes: Changes, newest: Changes): Changes {
  const expiries = new Map(
    newest.filter(isExpiry).map(({ key, timestamp }) => [toLatin1(key), timestamp]),
  );
  if (expiries.size === 0) return [];
  return changes.filter(
    ({ key, item, timestamp }) => item && expiries.get(toLatin1(key)) === timestamp,
  );
}

/** Deletions have commands of their own, which a full disk still accepts (L4). */
function commandsByGroup(
  { routing }: ClusterClient,
  table: TableId,
  changes: Changes,
): Map<GroupId, Changes[]> {
  const commands = new Map<GroupId, Changes[]>();
  const open = new Map<string, { readonly changes: ReplicatedChange[]; bytes: number }>();
  for (const change of changes) {
    const group = routing.route(table, storagePlace(change.key).hash)?.shard.group ?? 0;
    const name = `${group} ${change.item ? 'puts' : 'deletions'}`;
    let command = open.get(name);
    if (!command || command.changes.length === COMMAND_CHANGES || command.bytes >= COMMAND_BYTES) {
      command = { changes: [], bytes: 0 };
      open.set(name, command);
      commands.getOrInsert(group, []).push(command.changes);
    }
    command.changes.push(change);
    command.bytes += change.key.length + (change.item?.json.length ?? 0);
  }
  return commands;
}
