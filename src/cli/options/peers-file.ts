import { dirname, resolve } from 'node:path';
import { parse, TomlError } from 'smol-toml';
import { ARN_SCOPE_FORMS, REGION } from '../../api/policy/index.ts';
import { readUserFile } from '../../platform/system/index.ts';
import type { PeerRegion } from '../../server/startup/index.ts';

const KEYS = ['endpoints', 'access-key-id', 'secret-access-key', 'ca'];

/** Reads the file of `--peers`, which has a table for each other region. Throws an error of one line, which never quotes a secret. */
export function readPeers(file: string, own?: string): readonly PeerRegion[] {
  if (own === REGION)
    throw new Error('--peers needs --region, the name of this cluster among them');
  const regions = Object.entries(tablesIn(file));
  if (regions.length === 0) throw new Error(`${file} names no region`);
  return regions.map(([region, table]) => {
    try {
      if (region === own || region === REGION)
        throw new Error('it must be another region than that of this node');
      return peerOf(region, table, dirname(file));
    } catch (error) {
      throw new Error(`${file}, [${region}]: ${(error as Error).message}`);
    }
  });
}

function tablesIn(file: string): Readonly<Record<string, unknown>> {
  try {
    return parse(readUserFile(file));
  } catch (error) {
    // The parser's own message shows the lines around the mistake.
    throw error instanceof TomlError
      ? new Error(`${file} is not valid TOML in line ${error.line}`)
      : error;
  }
}

function peerOf(region: string, table: unknown, directory: string): PeerRegion {
  const [form, words] = ARN_SCOPE_FORMS.region;
  if (!form.test(region)) throw new Error(`a region must have ${words}`);
  if (typeof table !== 'object' || table === null || Array.isArray(table))
    throw new Error('it must be a table');
  const unknown = Object.keys(table).find((key) => !KEYS.includes(key));
  if (unknown !== undefined)
    throw new Error(`${unknown} is unknown: the keys are ${KEYS.join(', ')}`);
  const {
    endpoints,
    'access-key-id': accessKeyId,
    'secret-access-key': secretAccessKey,
    ca,
  } = table as Readonly<Record<string, unknown>>;
  if (!Array.isArray(endpoints) || endpoints.length === 0 || !endpoints.every(isOrigin))
    throw new Error(
      'endpoints must be a list of URLs without a path, such as ["https://10.1.0.1:8000"]',
    );
  const hasKey = typeof accessKeyId === 'string' && typeof secretAccessKey === 'string';
  if (!hasKey && (accessKeyId ?? secretAccessKey) !== undefined)
    throw new Error('access-key-id and secret-access-key must be two strings');
  if (ca !== undefined && typeof ca !== 'string') throw new Error('ca must be the path of a file');
  const authority = ca === undefined ? undefined : readUserFile(resolve(directory, ca));
  if (authority?.includes('BEGIN CERTIFICATE') === false)
    throw new Error(`${ca} has no certificate in PEM`);
  return {
    region,
    endpoints,
    credentials: hasKey ? { accessKeyId, secretAccessKey } : undefined,
    ca: authority,
  };
}

function isOrigin(text: unknown): text is string {
  if (typeof text !== 'string' || !URL.canParse(text)) return false;
  const { protocol, origin, href } = new URL(text);
  return (protocol === 'https:' || protocol === 'http:') && href === `${origin}/`;
}
