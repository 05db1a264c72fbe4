import type { ClusterStatus } from '../../cluster/node/index.ts';
import { type Finding, warning } from './finding.ts';

/** Reports data that appears to be encrypted but is not. */
export function checkEncryption({ tablesWithSse = 0, nodes }: ClusterStatus): readonly Finding[] {
  const reports = nodes.flatMap(({ name, vitals }) =>
    vitals?.access ? { name, ...vitals.access } : [],
  );
  const plain = reports.filter(({ encryptsBackups }) => !encryptsBackups).map(({ name }) => name);
  const findings: Finding[] = [];
  if (tablesWithSse > 0 && !(reports.length > 0 && reports.every((one) => one.hasEncryptedVolumes)))
    findings.push(
      warning(
        `${tablesWithSse} ${tablesWithSse === 1 ? 'table has' : 'tables have'} an SSESpecification, which encrypts nothing`,
        'Put the data directories on encrypted volumes, and start all nodes with --encrypted-volumes and --encrypt-backups (docs/security.md).',
      ),
    );
  if (plain.length > 0 && plain.length < reports.length)
    findings.push(
      warning(
        `the backups and archives that ${plain.join(', ')} write are not encrypted, unlike those of the other nodes`,
        'Start all nodes with --encrypt-backups.',
      ),
    );
  return findings;
}
