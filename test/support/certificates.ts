import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type CreateOptions, createCertificates } from '../../src/cli/certs/create.ts';

export interface Certificates {
  readonly dir: string;
  /** The CA's certificate, as a path and as text. */
  readonly caFile: string;
  readonly ca: string;
  filesOf(node: string): { cert: string; key: string; ca: string };
  /** The flags of `flotilla start`. */
  flagsOf(node: string): string[];
  /** Makes or renews a certificate with the same CA. */
  issue(node: string, options?: Partial<CreateOptions>): Promise<unknown>;
  remove(): void;
}

/** A new CA and certificates for loopback, in a temporary directory. Nodes may share one. */
export async function makeCertificates(
  nodes: readonly string[] = ['n1'],
  cluster = 'test',
): Promise<Certificates> {
  const dir = mkdtempSync(join(tmpdir(), 'flotilla-certs-'));
  const caFile = join(dir, 'ca.crt');
  const issue: Certificates['issue'] = (name, options) =>
    createCertificates([{ name, hosts: [] }], { dir, cluster, days: 365, ...options });
  const filesOf = (node: string) => ({
    cert: join(dir, `${node}.crt`),
    key: join(dir, `${node}.key`),
    ca: caFile,
  });
  for (const node of nodes) await issue(node);
  return {
    dir,
    caFile,
    ca: readFileSync(caFile, 'utf8'),
    filesOf,
    flagsOf: (node) => Object.entries(filesOf(node)).flatMap(([of, file]) => [`--tls-${of}`, file]),
    issue,
    remove: () => rmSync(dir, { recursive: true, force: true }),
  };
}
