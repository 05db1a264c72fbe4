import { execFile } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { NEWEST_LEVEL } from '../../src/base/levels/index.ts';
import type { Credentials } from '../../src/platform/sigv4/index.ts';
import { PROGRAM, until } from '../process/processes.ts';

async function flotilla(...args: readonly string[]): Promise<string> {
  return (await promisify(execFile)(process.execPath, [PROGRAM, ...args])).stdout;
}

/** Makes a master key and a certificate that all nodes share, with the commands that an operator uses. */
export async function makeSecrets(directory: string) {
  const file = (name: string) => join(directory, name);
  await flotilla('keys', 'master', file('master.key'));
  await flotilla('certs', 'create', '--dir', directory, 'node');
  const masterFlags = ['--master-key', file('master.key')];
  const caFile = file('ca.crt');
  return {
    masterFlags,
    tlsFlags: ['--tls-cert', file('node.crt'), '--tls-key', file('node.key'), '--tls-ca', caFile],
    caFile,
    ca: readFileSync(caFile, 'utf8'),
    /** Waits until the cluster takes keys, and creates one that is named after its policy. */
    async createKey(endpoint: string, policy: string): Promise<Credentials> {
      const asRoot = ['--json', '--endpoint', endpoint, '--tls-ca', caFile, ...masterFlags];
      const status = () => flotilla('status', ...asRoot).catch(() => '{}');
      await until(
        'the level has risen',
        async () => JSON.parse(await status()).level === NEWEST_LEVEL,
        60_000,
      );
      return JSON.parse(await flotilla('keys', 'create', policy, '--policy', policy, ...asRoot));
    },
  };
}
