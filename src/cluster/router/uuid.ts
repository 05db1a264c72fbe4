import { toHex } from '../../base/bytes/index.ts';
import type { Random } from '../../base/ports/index.ts';

/** Version 4, variant 1 (RFC 9562 section 5.4). */
export function newUuid(random: Random): string {
  const bytes = new Uint8Array(16);
  random.fill(bytes);
  bytes[6] = ((bytes[6] as number) & 0x0f) | 0x40;
  bytes[8] = ((bytes[8] as number) & 0x3f) | 0x80;
  return toHex(bytes).replace(/^(.{8})(.{4})(.{4})(.{4})(.{12})$/, '$1-$2-$3-$4-$5');
}
