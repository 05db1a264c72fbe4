import { describe, expect, test } from 'vitest';
import { openIdentity, StartError } from '../../../src/cluster/node/index.ts';
import { MemoryDisk, SimRandom } from '../../../src/sim/index.ts';

const random = () => new SimRandom(1, 'identity');

describe('a directory without an identity', () => {
  test.each(['lost+found', '.snapshot', '.Trash-1000', 'System Volume Information', '.DS_Store'])(
    '[C7] is empty with a %s, which a volume has by itself',
    async (name) => {
      const disk = new MemoryDisk();
      await disk.makeDirectory(name);
      expect((await openIdentity(disk, random(), 'a')).name).toBe('a');
    },
  );

  test.each(['letters', 'found', '.snapshot.txt', '..data'])(
    '[C7] is refused with a %s, which somebody may need',
    async (name) => {
      const disk = new MemoryDisk();
      await (await disk.open(name, { create: true })).close();
      const opened = openIdentity(disk, random(), 'a');
      await expect(opened).rejects.toThrow(StartError);
      await expect(opened).rejects.toThrow(`it holds ${name}`);
    },
  );
});
