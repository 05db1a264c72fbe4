import { ByteReader, ByteWriter, MalformedError, writeU64 } from '../../bytes/index.ts';
import type { Level } from '../../levels/index.ts';
import type { CommandKind } from './command-kind.ts';
import { type DataCommand, kindOf, kindWithCode } from './kinds.ts';

/**
 * The commands of a data group, as entries of its log:
 *
 *     apply-version, u8 · session time, u64 · code of the kind, u8 · fields of the kind
 *
 * The proposing leader fills in the session time (`stampCommand`). A replica that meets an apply-version or a kind that it does not know
 * stops, since guessing would make it differ from the others. The leader therefore checks each command first (`isApplicable`).
 */
const APPLY_VERSION = 4;
const TIME_OFFSET = 1;
const CODE_OFFSET = 9;

export interface Entry {
  readonly sessionTime: number;
  readonly kind: CommandKind<DataCommand>;
  readonly command: DataCommand;
}

export function encodeCommand(command: DataCommand): Uint8Array {
  const kind = kindOf(command);
  const writer = new ByteWriter(512).u8(APPLY_VERSION).u64(0).u8(kind.code);
  kind.write(writer, command);
  return writer.take();
}

/** Writes the session time into an encoded command, in place. */
export function stampCommand(command: Uint8Array, sessionTime: number): void {
  writeU64(command, TIME_OFFSET, sessionTime);
}

/** Whether an encoded command is of a kind that reads ranges. */
export function readsRanges(data: Uint8Array): boolean {
  return kindWithCode(data[CODE_OFFSET] ?? 0)?.reads !== undefined;
}

/** Throws {@link MalformedError}. */
export function decodeCommand(data: Uint8Array): Entry {
  const reader = new ByteReader(data);
  const version = reader.u8();
  if (version !== APPLY_VERSION) throw new MalformedError(`apply-version ${version}`);
  const sessionTime = reader.u64();
  const code = reader.u8();
  const kind = kindWithCode(code);
  if (!kind) throw new MalformedError(`command kind ${code}`);
  const command = kind.read(reader);
  reader.end();
  return { sessionTime, kind, command };
}

/** Whether a command that is applicable is proposed although disks are full (L4). */
export function usesReserve(command: DataCommand): boolean {
  return kindOf(command).usesReserve?.(command) ?? false;
}

/**
 * Whether every replica of a group of this level can read and apply the command, whichever node made it (V6). The leader asks before it
 * proposes, because a command that replicas cannot apply would stop the whole group.
 */
export function isApplicable(data: Uint8Array, level: Level): boolean {
  return applicable(data, level) !== undefined;
}

/** The decoded command if it {@link isApplicable}. Its bytes are views. */
export function applicable(data: Uint8Array, level: Level): DataCommand | undefined {
  try {
    const { kind, command } = decodeCommand(data);
    return level >= kind.level && (kind.isApplicable?.(command) ?? true) ? command : undefined;
  } catch (error) {
    if (error instanceof MalformedError || error instanceof RangeError) return undefined;
    throw error;
  }
}
