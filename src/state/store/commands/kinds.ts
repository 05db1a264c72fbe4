import { InvariantError } from '../../../base/invariant/index.ts';
import { adoptChanges } from './adopt-changes.ts';
import { applyChanges } from './apply-changes.ts';
import { closeTimestamp } from './close-timestamp.ts';
import type { CommandKind } from './command-kind.ts';
import { configureShard } from './configure-shard.ts';
import { countIndexes } from './count-indexes.ts';
import { cutShards } from './cut-shards.ts';
import { divideShard } from './divide-shard.ts';
import { dropSegment } from './drop-segment.ts';
import { dropTable } from './drop-table.ts';
import { expireItems } from './expire-items.ts';
import { fenceShard } from './fence-shard.ts';
import { forgetChanges } from './forget-changes.ts';
import { forgetImages } from './forget-images.ts';
import { forgetTombstones } from './forget-tombstones.ts';
import { installShard } from './install-shard.ts';
import { listChanges } from './list-changes.ts';
import { listExpiry } from './list-expiry.ts';
import { loadItems } from './load-items.ts';
import { mergeShards } from './merge-shards.ts';
import { prepare } from './prepare.ts';
import { purgeShard } from './purge-shard.ts';
import { raiseLevel } from './raise-level.ts';
import { receivePart } from './receive-part.ts';
import { receiveShard } from './receive-shard.ts';
import { reclaimShards } from './reclaim-shards.ts';
import { recountShard } from './recount-shard.ts';
import { releaseResponses } from './release-responses.ts';
import { rewriteItems } from './rewrite-items.ts';
import { rollOverShard } from './roll-over-shard.ts';
import { settle } from './settle.ts';
import { splitShard } from './split-shard.ts';
import { trimJournal } from './trim-journal.ts';
import { updateEntries } from './update-entries.ts';
import { write } from './write.ts';
import { writeBatch } from './write-batch.ts';

/** Every kind of command that a data group applies. */
const KINDS = [
  write,
  writeBatch,
  installShard,
  purgeShard,
  dropTable,
  listChanges,
  fenceShard,
  receiveShard,
  receivePart,
  splitShard,
  divideShard,
  trimJournal,
  dropSegment,
  mergeShards,
  rollOverShard,
  raiseLevel,
  configureShard,
  updateEntries,
  forgetChanges,
  adoptChanges,
  prepare,
  settle,
  releaseResponses,
  reclaimShards,
  recountShard,
  listExpiry,
  expireItems,
  countIndexes,
  rewriteItems,
  cutShards,
  forgetImages,
  applyChanges,
  forgetTombstones,
  closeTimestamp,
  loadItems,
];

type CommandOf<Kind> = Kind extends CommandKind<infer Command> ? Command : never;
export type DataCommand = CommandOf<(typeof KINDS)[number]>;

/** Each kind is given commands of its own kind only, which the type of a table cannot express. */
type AnyKind = CommandKind<DataCommand>;

const BY_NAME = new Map<string, AnyKind>();
const BY_CODE: (AnyKind | undefined)[] = [];
for (const kind of KINDS as readonly unknown[] as readonly AnyKind[]) {
  if (BY_NAME.has(kind.kind) || BY_CODE[kind.code])
    throw new InvariantError(`${kind.kind} is there twice`);
  BY_NAME.set(kind.kind, kind);
  BY_CODE[kind.code] = kind;
}

export function kindOf(command: DataCommand): AnyKind {
  return BY_NAME.get(command.kind) as AnyKind;
}

export function kindWithCode(code: number): AnyKind | undefined {
  return BY_CODE[code];
}
