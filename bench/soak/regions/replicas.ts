import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import {
  type ApiClient,
  clientOn,
  connect,
  type Endpoint,
} from '../../../src/tools/client/index.ts';
import { createReplicas } from '../../../src/tools/tables/index.ts';

const RETRIES = { pauseMsFirst: 20, pauseMsMax: 500, waitMsMax: 600_000 };
const CREDENTIALS = { accessKeyId: 'any', secretAccessKey: 'any' };

/** A client that repeats its calls until the node is back. */
export function apiAt(endpoint: string, access?: Pick<Endpoint, 'credentials' | 'ca'>): ApiClient {
  return clientOn(connect({ endpoint, credentials: CREDENTIALS, ...access }), RETRIES);
}

/** Writes the file of peers for a region, and returns the arguments of its nodes. */
export function regionArguments(
  directory: string,
  own: string,
  peer: string,
  endpoints: readonly string[],
): string[] {
  const file = join(directory, `peers-of-${own}.toml`);
  writeFileSync(file, `[${peer}]\nendpoints = ${JSON.stringify(endpoints)}\n`);
  return ['--region', own, '--peers', file];
}

/** Gives the table of the first region a replica in each other one, and resolves when these are active. */
export function addReplicas(name: string, apis: ReadonlyMap<string, ApiClient>): Promise<void> {
  const replicas = Array.from(apis.keys(), (region) => ({ region, overrides: {}, regional: {} }));
  return createReplicas(apis, [{ name, input: {}, timeToLive: undefined, items: [], replicas }]);
}
