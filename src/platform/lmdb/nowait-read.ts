import { createRequire } from 'node:module';
import { arch, constants, platform, release } from 'node:os';
import type * as Koffi from 'koffi';

const RWF_NOWAIT = 8;

/** Returns whether all these bytes were in the page cache, and are in `into` now. If not, the system has begun to read them. */
export type NowaitRead = (into: Buffer, length: number, position: number) => boolean;

/**
 * Lets one thread have many reads in flight, by `RWF_NOWAIT` of preadv2(2), which Node.js does not offer. Returns undefined if the system,
 * the file system or the library at the path `koffi` cannot do that.
 */
export function nowaitRead(koffi: string | undefined, fd: number): NowaitRead | undefined {
  // Before Linux 5.9, such a read does not start the disk.
  const [major = 0, minor = 0] = release().split(/\D/).map(Number);
  const isLinux = platform() === 'linux' && 1000 * major + minor >= 5009;
  if (!koffi || !isLinux || !['x64', 'arm64'].includes(arch())) return undefined;
  try {
    const { address, errno, load } = createRequire(koffi)(koffi) as typeof Koffi;
    const preadv2 = load(null).func('long preadv2(int, const void *, int, int64_t, int)');
    /** A `struct iovec` has an address and a length of 64 bits each, with the low word first. */
    const vectors = new WeakMap<Buffer, Uint32Array>();
    const bytesRead = (into: Buffer, length: number, position: number): number => {
      if (!(length > 0 && length <= into.length)) throw new RangeError(`a read of ${length} bytes`);
      const vector = vectors.getOrInsertComputed(
        into,
        () => new Uint32Array(BigUint64Array.of(address(into), 0n).buffer),
      );
      vector[2] = length;
      return preadv2(fd, vector, 1, position, RWF_NOWAIT);
    };
    if (bytesRead(Buffer.alloc(512), 512, 0) < 0 && errno() !== constants.errno.EAGAIN) {
      return undefined;
    }
    return (into, length, position) => bytesRead(into, length, position) === length;
  } catch {
    return undefined;
  }
}
