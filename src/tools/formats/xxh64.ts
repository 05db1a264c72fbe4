const P1 = 0x9e3779b185ebca87n;
const P2 = 0xc2b2ae3d27d4eb4fn;
const P3 = 0x165667b19e3779f9n;
const P4 = 0x85ebca77c2b2ae63n;
const P5 = 0x27d4eb2f165667c5n;
const STRIPE_BYTES = 32;

/** XXH64 with the seed 0, whose low 32 bits are the checksum of a zstd frame (RFC 8878, section 3.1.1). */
export class Xxh64 {
  readonly #lanes = BigUint64Array.of(P1 + P2, P2, 0n, -P1);
  #rest: Buffer = Buffer.alloc(0);
  #length = 0;

  update(bytes: Uint8Array): void {
    const all = Buffer.concat([this.#rest, bytes]);
    const view = new DataView(all.buffer, all.byteOffset, all.length);
    const whole = all.length - (all.length % STRIPE_BYTES);
    const lanes = this.#lanes;
    for (let at = 0; at < whole; at += 8) {
      const lane = (at >> 3) & 3;
      lanes[lane] = round(lanes[lane] as bigint, view.getBigUint64(at, true));
    }
    this.#rest = all.subarray(whole);
    this.#length += bytes.length;
  }

  digest(): bigint {
    let hash = P5;
    if (this.#length >= STRIPE_BYTES) {
      const turns = [1n, 7n, 12n, 18n];
      hash = this.#lanes.reduce((sum, lane, i) => sum + rotated(lane, turns[i] as bigint), 0n);
      for (const lane of this.#lanes) hash = (hash ^ round(0n, lane)) * P1 + P4;
    }
    hash += BigInt(this.#length);
    let rest = this.#rest;
    for (; rest.length >= 8; rest = rest.subarray(8))
      hash = rotated(hash ^ round(0n, rest.readBigUInt64LE()), 27n) * P1 + P4;
    for (; rest.length >= 4; rest = rest.subarray(4))
      hash = rotated(hash ^ (BigInt(rest.readUInt32LE()) * P1), 23n) * P2 + P3;
    for (const byte of rest) hash = rotated(hash ^ (BigInt(byte) * P5), 11n) * P1;
    hash = BigInt.asUintN(64, hash);
    hash = BigInt.asUintN(64, (hash ^ (hash >> 33n)) * P2);
    hash = BigInt.asUintN(64, (hash ^ (hash >> 29n)) * P3);
    return hash ^ (hash >> 32n);
  }
}

/** In this form, V8 computes with 64-bit registers and allocates nothing. */
function round(lane: bigint, input: bigint): bigint {
  const sum = BigInt.asUintN(64, lane + BigInt.asUintN(64, input * P2));
  return BigInt.asUintN(64, BigInt.asUintN(64, (sum << 31n) | (sum >> 33n)) * P1);
}

function rotated(value: bigint, bits: bigint): bigint {
  const word = BigInt.asUintN(64, value);
  return BigInt.asUintN(64, (word << bits) | (word >> (64n - bits)));
}
