import type { ByteReader, ByteWriter } from '../../../base/bytes/index.ts';
import type { FeatureLevel } from '../../../base/levels/index.ts';
import type { Reader, Write } from '../../../storage/engine/index.ts';
import type { WriteOutcome } from '../../item/index.ts';
import type { GroupState } from '../group-state.ts';
import type { Vote } from '../ledger/vote.ts';
import type { PlannedReads } from '../read-ahead.ts';
import { type CommandResult, encodeResult } from '../result.ts';

/** The effect of an entry: the writes to the engine, which take effect together, and the encoded result. */
export interface Applied {
  readonly writes: readonly Write[];
  readonly result: Uint8Array;
}

/** One kind of command: its form in the log, and its effect. A new kind is a file in this folder and a line in `kinds.ts`. */
export interface CommandKind<Command extends { readonly kind: string }> {
  readonly kind: Command['kind'];
  /** The number of the kind in the log. It is never used for another kind. */
  readonly code: number;
  /** Writes the fields without the kind. */
  write(writer: ByteWriter, command: Command): void;
  /** Reads what `write` has written. Throws `MalformedError`. */
  read(reader: ByteReader): Command;
  /** False for a command that can be read but not applied at this level (V6). Without this method every command that can be read can be applied. */
  isApplicable?(command: Command, level: FeatureLevel): boolean;
  /** The storage keys of the items that `apply` will probably read, so that they can be fetched from the disk first (E12). */
  items?(command: Command): readonly Uint8Array[];
  /** For a command that reads ranges: those that `apply` would read now. It changes nothing, and only decides how long a turn takes (E9). */
  reads?(command: Command, group: GroupState): PlannedReads | undefined;
  /**
   * True for a command that is proposed although disks are full (L4): it makes room, needs next to none, or completes work that was
   * accepted before. Without this member, no command of the kind is.
   */
  readonly usesReserve?: true | ((command: Command) => boolean);
  /**
   * True for a command that brings many items for a job. It is refused while the memtables are nearly full, since it would fill them until
   * applying pauses for all tables, and the job tries again after a pause. Without this method, no command of the kind is.
   */
  isBulk?(command: Command): boolean;
  /**
   * Depends on the command and the state alone, so that it does the same on each replica (S1). It changes no other shards than the one that
   * `shard` of the command names, and those that it adds, removes or touches.
   */
  apply(command: Command, group: GroupState, state: Reader): Applied;
}

const NOTHING: readonly Write[] = [];

/** The command took effect, or had taken effect before. */
export function done(
  { sessions }: GroupState,
  writes = NOTHING,
  outcome?: WriteOutcome | undefined,
  stamp?: number,
): Applied {
  const result = encodeResult({ kind: 'done', sessionTime: sessions.time, outcome, stamp });
  return { writes, result };
}

export function voted(
  { sessions }: GroupState,
  writes: readonly Write[],
  votes: readonly Vote[],
): Applied {
  return { writes, result: encodeResult({ kind: 'voted', sessionTime: sessions.time, votes }) };
}

/** The command changes nothing. */
export function refused(
  { sessions }: GroupState,
  kind: Exclude<CommandResult['kind'], 'done' | 'voted'> = 'wrong-shard',
): Applied {
  return { writes: NOTHING, result: encodeResult({ kind, sessionTime: sessions.time }) };
}
