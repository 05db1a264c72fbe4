/**
 * Encoding, comparing and hashing of bytes. Every folder that stores or sends data may use it.
 *
 * Numbers are big-endian, so that encoded keys sort like their values. Readers check all bounds and throw {@link MalformedError},
 * so that code after the decoder can rely on the values.
 */

export {
  afterKey,
  compareBytes,
  concatBytes,
  equalBytes,
  fromHex,
  fromLatin1,
  startsWith,
  toHex,
  toLatin1,
} from './compare.ts';
export { crc32c, useNativeCrc32c } from './crc32c.ts';
export { Crc32cBatch } from './crc32c-batch.ts';
export { markedEncoding, quotedExcerpt, UNDECODABLE } from './encodings.ts';
export { type Hash64, hash32, hash64, mix128, murmur3, murmur3In, state128 } from './hash.ts';
export { printable } from './printable.ts';
export { ByteReader, MalformedError } from './reader.ts';
export { sizeText } from './size-text.ts';
export {
  allocateBytes,
  allocateKey,
  copyBytes,
  IN_HEAP_BYTES_MAX,
  ownedBytes,
  SMALL_BYTES_MAX,
} from './slab.ts';
export { byteLengthUtf8, characterCodes, utf8, utf8Into, utf8Text, utf8TextIn } from './utf8.ts';
export { dataViewOf, hexU32, readU32, readU64, writeU32, writeU64 } from './words.ts';
export { ByteWriter } from './writer.ts';
