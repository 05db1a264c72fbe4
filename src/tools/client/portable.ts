// The part of this folder that needs no Node.js, so that the console can use it in a browser. The contract is that of index.ts.
export { ApiClient, apiHeaders, type Send, type Transport, tryParseJson } from './api-client.ts';
export type { Host, Retries } from './backoff.ts';
export { BatchWriter, deleteOf, putOf, type RefusedWrite } from './batch-writer.ts';
export { ApiRefusal, ignoring, isRefusal, isTransient, mayHaveRun, Unreachable } from './errors.ts';
export { forEach } from './for-each.ts';
export { NODES_PATH, type NodeList } from './node-list.ts';
export { isRead, OutcomeUnknownError } from './write-age.ts';
