import {
  compareHash,
  encodeKeyValue,
  hashFromHex,
  makeItemKey,
} from '../../src/state/item/index.ts';

/** The hashes of a shard, as the status shows them. */
export interface HashRange {
  readonly hashStart: string;
  readonly hashEnd: string;
}

/** Finds partition keys of type S that belong to a shard. */
export function keysIn({ hashStart, hashEnd }: HashRange, count: number): string[] {
  const start = hashFromHex(hashStart);
  const end = hashEnd === '' ? undefined : hashFromHex(hashEnd);
  const keys: string[] = [];
  for (let i = 0; keys.length < count; i++) {
    const key = `writer-${i}`;
    const { hash } = makeItemKey(encodeKeyValue({ type: 'S', value: key }));
    if (compareHash(hash, start) >= 0 && (!end || compareHash(hash, end) < 0)) keys.push(key);
  }
  return keys;
}
