/** The engine on LMDB. No other code uses lmdb-js. See storage/engine/engine.ts for its contract. */
export { openLmdb } from './open-lmdb.ts';
export { DATA_FILE } from './options.ts';
