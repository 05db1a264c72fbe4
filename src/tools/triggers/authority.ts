import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';

/**
 * The variable by which a handler trusts the cluster's CA. It names only one file, and may be set already, as for a company's proxy. The
 * handler then gets a temporary file with both, which lasts as long as this process.
 */
export function caEnvironment(
  caFile: string | undefined,
  environment: NodeJS.ProcessEnv,
  isPython = false,
): NodeJS.ProcessEnv {
  if (caFile === undefined) return {};
  const variable = isPython ? 'AWS_CA_BUNDLE' : 'NODE_EXTRA_CA_CERTS';
  const [own, other] = [resolve(caFile), environment[variable]];
  if (!other || !existsSync(other) || resolve(other) === own) return { [variable]: own };
  const directory = mkdtempSync(join(tmpdir(), 'flotilla-ca-'));
  process.setMaxListeners(process.getMaxListeners() + 1);
  process.on('exit', () => rmSync(directory, { recursive: true, force: true }));
  const both = join(directory, 'ca.crt');
  writeFileSync(both, [other, own].map((file) => readFileSync(file, 'utf8')).join('\n'));
  return { [variable]: both };
}
