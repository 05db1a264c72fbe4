/**
 * The checksum of a record in LMDB. It covers the key and then the value, so that a record in the wrong place fails as well. It is
 * MurmurHash3 x86_32 (Austin Appleby, public domain) over `bytes[start, end)`, continued from the seed. Every step can be
 * inverted. Therefore, a change within four bytes is always found, and any other change is missed once in 2^32 cases.
 */
export { murmur3 as checksum } from '../../base/bytes/index.ts';
