import { X509Certificate } from 'node:crypto';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { clusterNamesOf } from '../../src/platform/system/index.ts';
import { blockWith } from '../support/manual.ts';
import { runFlotillaLines } from './manual.ts';

function emptyDirectory(): string {
  const directory = mkdtempSync(join(tmpdir(), 'flotilla-manual-'));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  return directory;
}

test('[Z4] the commands of security.md and then tls.md, in one folder, keep the cluster name', () => {
  const directory = emptyDirectory();
  const clusterOf = (node: string) =>
    clusterNamesOf(new X509Certificate(readFileSync(join(directory, `certs/${node}.crt`))));
  runFlotillaLines(blockWith('security.md', 'certs create'), directory);
  const cluster = clusterOf('n1');
  for (const text of ['--dir certs --cluster', 'n4=db4']) {
    runFlotillaLines(blockWith('tls.md', text), directory);
    expect(['n1', 'n2'].map(clusterOf)).toEqual([cluster, cluster]);
  }
  expect(clusterOf('n4')).toEqual(cluster);
});
