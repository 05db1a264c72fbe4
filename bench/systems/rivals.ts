import type { Tool } from '../harness/processes.ts';
import type { Settings } from '../harness/settings.ts';
import { startEtcd } from './etcd.ts';
import { startMongoDb } from './mongodb.ts';
import { startProbe } from './probe.ts';
import type { System } from './system.ts';

export const WRK: Tool = { command: 'wrk', install: 'wrk' };
export const GO: Tool = { command: 'go', install: 'golang-go' };
export const MONGOD: Tool = {
  command: 'mongod',
  install: 'mongodb',
  installer: 'micromamba install -c conda-forge',
};

interface RivalSetup {
  readonly tools: readonly Tool[];
  /** Each call of `firstPort` returns a range of ports that is still free. */
  start(settings: Settings, firstPort: () => number): Promise<System[]>;
}

/** The systems that `--vs` can name. */
export const RIVALS = {
  etcd: {
    tools: [GO, { command: 'etcd', install: 'etcd-server' }],
    start: async (settings, firstPort) => [await startEtcd(settings, firstPort())],
  },
  mongodb: {
    tools: [GO, MONGOD],
    start: (settings, firstPort) => Promise.resolve([startMongoDb(settings, firstPort())]),
  },
  probe: {
    tools: [],
    start: async (settings, firstPort) => [
      await startProbe(settings, 'raw', firstPort()),
      await startProbe(settings, 'http', firstPort()),
    ],
  },
} as const satisfies Record<string, RivalSetup>;

export type Rival = keyof typeof RIVALS;

export function isRival(text: string): text is Rival {
  return Object.hasOwn(RIVALS, text);
}
