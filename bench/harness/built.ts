import { join } from 'node:path';
import type { nodeHost } from '../../src/platform/system/index.ts';
import type {
  PRESENT,
  runOutsideWorld,
  runRegionWorld,
  runWorld,
  SimStore,
  World,
} from '../../src/sim/index.ts';

/** The simulator from the built files (`npm run build`). */
export interface Built {
  readonly nodeHost: typeof nodeHost;
  readonly runWorld: typeof runWorld;
  readonly runOutsideWorld: typeof runOutsideWorld;
  readonly runRegionWorld: typeof runRegionWorld;
  readonly PRESENT: typeof PRESENT;
  readonly World: typeof World;
  readonly SimStore: typeof SimStore;
}

/** `directory` is the one that it was built to. */
export async function built(directory = join(import.meta.dirname, '../../dist')): Promise<Built> {
  const platform = (await import(join(directory, 'platform/system/index.js'))) as Pick<
    Built,
    'nodeHost'
  >;
  const sim = (await import(join(directory, 'sim/index.js'))) as Omit<Built, 'nodeHost'>;
  return { ...sim, nodeHost: platform.nodeHost };
}
