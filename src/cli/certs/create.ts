import { createPrivateKey, randomBytes, X509Certificate } from 'node:crypto';
import { existsSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import {
  certificatesIn,
  clusterNamesOf,
  makeDirectories,
  readTextFileSync,
} from '../../platform/system/index.ts';
import { clusterNamesByNode, usualCluster } from './cluster-names.ts';
import { LOOPBACK } from './defaults.ts';
import { hostsOf, issueAuthority, issueNode, type Pair } from './issue.ts';

export interface CertifiedNode {
  readonly name: string;
  /** If there are none, a renewed certificate keeps those that it had. */
  readonly hosts: readonly string[];
}

export interface CreateOptions {
  readonly dir: string;
  readonly cluster?: string | undefined;
  readonly days: number;
}

const SECRET = 0o600;
const PUBLIC = 0o644;

/**
 * `flotilla certs create`: writes NAME.crt and NAME.key for each node, and ca.crt and ca.key unless
 * they exist. Returns lines for the operator, or rejects with the reason.
 */
export async function createCertificates(
  nodes: readonly CertifiedNode[],
  options: CreateOptions,
): Promise<string[]> {
  const { dir, days } = options;
  for (const { name } of nodes) checkReplaceable(join(dir, `${name}.key`));
  const ca = join(dir, 'ca');
  const isNew = !existsSync(`${ca}.crt`) && !existsSync(`${ca}.key`);
  const found = isNew ? undefined : readAuthority(ca);
  const existing = clusterNamesByNode(dir);
  const names = nodes.map(({ name }) => name);
  for (const name of names) checkSameCluster(join(dir, name), existing.get(name), options.cluster);
  const isRenewal = names.every((name) => existing.has(name));
  const usual =
    options.cluster ??
    (found && isRenewal ? found.cluster : usualCluster(existing, names, found?.cluster)) ??
    randomBytes(6).toString('hex');

  makeDirectories(dir);
  const authority = found ?? (await createAuthority(ca, usual));
  const clusters = new Set(names.map((name) => existing.get(name) ?? usual));
  const named = [...clusters].join(' and ');
  const lines = [`${ca}.crt: ${isNew ? 'new' : 'existing'} authority, cluster ${named}`];
  for (const { name, hosts: given } of nodes) {
    const path = join(dir, name);
    const cluster = existing.get(name) ?? usual;
    const keepsHosts = given.length === 0 && existsSync(`${path}.crt`);
    const hosts = keepsHosts
      ? hostsOf(certificatesIn(readTextFileSync(`${path}.crt`), `${path}.crt`)[0])
      : [...new Set([...given, ...LOOPBACK])];
    const { cert, key } = await issueNode(authority, { name, cluster, hosts, days });
    replace(`${path}.key`, key, SECRET);
    replace(`${path}.crt`, cert, PUBLIC);
    const until = new Date(new X509Certificate(cert).validTo).toISOString().slice(0, 10);
    lines.push(`${path}.crt: valid until ${until} for ${hosts.join(', ')}`);
  }
  return lines;
}

/** `path` is without the extension, here and below. */
function checkSameCluster(path: string, present?: string, wanted?: string): void {
  if (present === undefined || wanted === undefined || present === wanted) return;
  throw new Error(
    `${path}.crt is for the cluster ${present}, and --cluster ${wanted} would lock that node out: leave the option out, or delete the file first`,
  );
}

async function createAuthority(path: string, cluster: string): Promise<Pair> {
  const pair = await issueAuthority(cluster);
  writeFileSync(`${path}.key`, pair.key, { flag: 'wx', mode: SECRET, flush: true });
  writeFileSync(`${path}.crt`, pair.cert, { flag: 'wx', mode: PUBLIC, flush: true });
  return pair;
}

/** The master key may lie in the same directory, and a node may have the name of its file. */
function checkReplaceable(keyFile: string): void {
  if (!existsSync(keyFile) || readTextFileSync(keyFile).includes('-----BEGIN ')) return;
  throw new Error(`${keyFile} is not the key of a certificate: move it, or use another --dir`);
}

/** The certificate may be any one of a bundle. */
function readAuthority(path: string): Pair & { readonly cluster: string } {
  const [certFile, keyFile] = [`${path}.crt`, `${path}.key`];
  const missing = [certFile, keyFile].find((file) => !existsSync(file));
  if (missing) throw new Error(`${missing} is missing; a new authority needs another --dir`);
  const key = readTextFileSync(keyFile);
  const certificate = certificatesIn(readTextFileSync(certFile), certFile).find((one) =>
    one.checkPrivateKey(createPrivateKey(key)),
  );
  if (certificate === undefined) throw new Error(`${keyFile} is not the key of ${certFile}`);
  if (Date.parse(certificate.validTo) < Date.now()) throw new Error(`${certFile} has expired`);
  const [cluster] = clusterNamesOf(certificate);
  if (cluster === undefined) throw new Error(`${certFile} was not made by this command`);
  return { cert: certificate.toString(), key, cluster };
}

/** A running node reads the old file or the new one, and never a part. */
function replace(file: string, text: string, mode: number): void {
  const next = `${file}.new`;
  rmSync(next, { force: true });
  writeFileSync(next, text, { flag: 'wx', mode, flush: true });
  renameSync(next, file);
}
