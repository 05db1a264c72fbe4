// Writes the files of deploy/ that derive from others. With --check, it only names those that are outdated, and exits with 1. Needs helm.

import { execFileSync } from 'node:child_process';
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { parseAllDocuments } from 'yaml';

process.chdir(new URL('..', import.meta.url).pathname);

const CHART = 'deploy/helm/flotilla';
const ALERTS = 'deploy/monitoring/alerts.yaml';

function generate(file, source, text) {
  const whole = `# Generated from ${source} by scripts/generate-deploy.mjs.\n${text}`;
  if (!process.argv.includes('--check')) writeFileSync(file, whole);
  else if (!existsSync(file) || readFileSync(file, 'utf8') !== whole) {
    console.error(`${file} is outdated: run node scripts/generate-deploy.mjs`);
    process.exitCode = 1;
  }
}

// A chart reads only its own files, and npm packs no symbolic links.
generate(`${CHART}/alerts.yaml`, ALERTS, readFileSync(ALERTS, 'utf8'));

const rendered = execFileSync(
  'helm',
  ['template', 'flotilla', CHART, '--namespace', 'flotilla', '--set', 'hooks=false'],
  { encoding: 'utf8' },
);
const advice = `# Runs in the namespace flotilla, which must exist. A new cluster gets three pods, and any other keeps its size.
# If Kubernetes refuses the StatefulSet, as it does if its claim templates change, apply this file again a minute later (docs/kubernetes.md).
`;
// The templates indent their lists, and Helm's `toYaml` does not. With this schema, an octal mode stays as it is written.
const objects = parseAllDocuments(rendered.replace(/^(# Source: .*| *)\n/gm, ''), {
  schema: 'failsafe',
})
  .map((object) => object.toString({ lineWidth: 0, flowCollectionPadding: false }))
  .join('');
generate('deploy/kubernetes/flotilla.yaml', CHART, advice + objects);
