import { ByteReader, ByteWriter, MalformedError } from '../../base/bytes/index.ts';
import type { FeatureLevel } from '../../base/levels/index.ts';
import { readCondition, writeCondition } from './codec-expression.ts';
import { readWriteOperation, writeWriteOperation } from './codec-operation.ts';
import type { Condition } from './expression.ts';
import type { StoredItem, WriteOperation } from './operation.ts';
import type { Meter } from './work.ts';
import { runWrite, type WriteResult } from './write.ts';

/** The action of a transaction on one item. */
export type Action =
  | WriteOperation
  /** Changes nothing, but the transaction fails unless the condition holds. */
  | {
      readonly kind: 'check';
      readonly condition: Condition;
      readonly returnItemOnConditionFailure: boolean;
    }
  /** Changes nothing. The attributes of its outcome are the whole item. */
  | { readonly kind: 'get' };

/** Like {@link runWrite}. An action that changes nothing has the outcome `written`, with the same size before and after. */
export function runAction(
  action: Action,
  current: StoredItem | undefined,
  level: FeatureLevel,
  meter?: Meter,
): WriteResult {
  if (action.kind !== 'check' && action.kind !== 'get')
    return runWrite(action, current, level, meter);
  if (action.kind === 'check') {
    const tried = runWrite(
      { ...action, kind: 'delete', returnValues: 'NONE' },
      current,
      level,
      meter,
    );
    if (tried.outcome.kind !== 'written') return tried;
  }
  const attributes = action.kind === 'get' ? current?.json : undefined;
  const size = current?.size ?? 0;
  const outcome = { kind: 'written', attributes, sizeBefore: size, sizeAfter: size } as const;
  return { outcome, effect: undefined };
}

/** Whether the action replaces or deletes the item without looking at it. */
export function isBlind(action: Action): boolean {
  if (action.kind !== 'put' && action.kind !== 'delete') return false;
  return action.condition === undefined && action.returnValues === 'NONE';
}

/** Whether the response to the action, which the group has to store for retries, may include the item. */
export function returnsItem(action: Action): boolean {
  if (action.kind === 'get' || action.returnItemOnConditionFailure) return true;
  return action.kind !== 'check' && action.returnValues !== 'NONE';
}

const WRITE = 0;
const CHECK = 1;
const GET = 2;

/** `refersBack`: see `writeCondition`. */
export function encodeAction(action: Action, refersBack = false): Uint8Array {
  const writer = new ByteWriter(512);
  if (action.kind === 'get') writer.u8(GET);
  else if (action.kind !== 'check') writeWriteOperation(writer.u8(WRITE), action, refersBack);
  else {
    writer.u8(CHECK).boolean(action.returnItemOnConditionFailure);
    writeCondition(writer, action.condition, refersBack);
  }
  return writer.take();
}

/** The bytes are views. Throws {@link MalformedError}. */
export function decodeAction(bytes: Uint8Array): Action {
  const reader = new ByteReader(bytes);
  const kind = reader.u8();
  if (kind === WRITE) return readWriteOperation(reader);
  if (kind === GET) return { kind: 'get' };
  if (kind !== CHECK) throw new MalformedError(`action of kind ${kind}`);
  const returnItemOnConditionFailure = reader.boolean();
  return { kind: 'check', returnItemOnConditionFailure, condition: readCondition(reader) };
}
