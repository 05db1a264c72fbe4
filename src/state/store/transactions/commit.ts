import type { Write } from '../../../storage/engine/index.ts';
import type { StoragePlace } from '../../item/index.ts';
import { hasRule } from '../../rules/index.ts';
import { voidOpenCuts } from '../backups/cuts.ts';
import { type BackupMark, NO_MARK } from '../backups/mark.ts';
import type { GroupState } from '../group-state.ts';
import type { ItemChange } from '../item-change.ts';
import { type RequestToken, tokenOutcome } from '../ledger/request-token.ts';
import type { Shard } from '../shards/shards.ts';

export interface CommittedItem {
  readonly shard: Shard;
  readonly place: StoragePlace;
  readonly change: ItemChange;
  /** The token of this item. */
  readonly token: RequestToken | undefined;
}

/** Applies the action to one item, and remembers its token (T7). */
export function commitItem(
  item: CommittedItem,
  group: GroupState,
  writes: Write[],
  mark = NO_MARK,
): void {
  const { shard, place, change, token } = item;
  const isSized = token && hasRule(group.level, 'replay-sizes');
  const itemBytes = isSized ? change.largerSize(group) : undefined;
  change.install(group, writes, 'client', mark);
  group.shards.touch(shard.id);
  if (!token) return;
  const { table, hash } = place;
  const entry = { token: token.id, table, hash, outcome: tokenOutcome(token, itemBytes) };
  group.tokens.remember(entry, group.extra, false);
  if (token.retry) group.retried.add(token.retry, place, group.extra);
}

/** The mark of an item that is prepared now. Undefined: neither a backup nor another region concerns its shard. */
export function newMark(shard: Shard, { journal, shards }: GroupState): BackupMark | undefined {
  const { archive, replication } = shard.settings;
  if (shard.cuts.length === 0 && !archive && !replication) return undefined;
  voidOpenCuts(shard);
  shards.touch(shard.id);
  const cuts = shard.cuts.filter(({ state }) => state === 'taken').map(({ id }) => id);
  if (archive) return { stamp: journal.clock.nextTimestamp(), cuts };
  return { stamp: replication ? journal.clock.present : 0, cuts };
}
