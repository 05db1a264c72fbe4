import { SERVERS, TREE } from '../harness/run.ts';

/** The options of every scenario. `tree` is the built source tree that the nodes run. */
export const PLACES = { ...SERVERS, port: 9800, tree: TREE };

/** Those of a load. `size` has the bytes of a value, `seconds` the length of a phase, and `share` is the normal load as a part of the capacity. */
export const LOAD = {
  items: 10_000,
  size: 256,
  seconds: 10,
  connections: 64,
  share: { decimal: 0.5 },
  ...PLACES,
};

/** Those of a stage. `node-share` is the percentage of a core that each node gets. */
export const PLAIN_STAGE = { ...LOAD, 'node-share': 0 };

/** With `protected`, the nodes have `--auth` and TLS. Some scenarios have clients or proxies that cannot take that. */
export const STAGE = { ...PLAIN_STAGE, protected: false };
