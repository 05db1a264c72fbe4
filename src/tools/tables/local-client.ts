import { type ApiClient, clientOn, type Retries, type Send } from '../client/index.ts';

/** Errors of a local cluster pass soon, for example when an election is over. */
const RETRIES: Retries = { pauseMsFirst: 2, pauseMsMax: 200, waitMsMax: 30_000 };

/** A client of one node of a cluster on this machine. */
export function localClient(send: Send): ApiClient {
  return clientOn({ send }, RETRIES);
}
