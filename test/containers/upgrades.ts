import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { NEWEST_LEVEL } from '../../src/base/levels/index.ts';
import { blockWith } from '../support/manual.ts';
import { assertZones } from './chart.ts';
import { clear, k, statusVia, untilWhole } from './kubernetes.ts';
import { Load } from './load.ts';
import { formerSources, inWork } from './places.ts';
import { task } from './scene.ts';
import { sh, until } from './shell.ts';

/** Three pods of 0.6.0 get this release's manifest. */
export function manifest(): Promise<void> {
  return upgrade(3, 'kubectl apply --filename deploy/kubernetes');
}

/** The chart takes over a cluster of 0.6.0 that its operator has grown to five pods. */
export function takeover(): Promise<void> {
  return upgrade(5, blockWith('installing.md', '--take-ownership'));
}

async function upgrade(size: number, command: string): Promise<void> {
  await clear();
  await installFormer(size);
  const load = await Load.start();
  try {
    await task(`an upgrade of ${size} pods from the manifest of 0.6.0`, load, async () => {
      await sh(command);
      await k('rollout status statefulset/flotilla');
      await untilWhole(size);
      const hasLevel = async () => (await statusVia('flotilla-0')).level === NEWEST_LEVEL;
      await until('the cluster has the newest level', hasLevel);
    });
    await assertZones();
  } finally {
    await load.stop();
  }
}

/** Follows the manual of 0.6.0, including its edits of the manifest. */
async function installFormer(size: number): Promise<void> {
  const folder = inWork('run/former');
  const manual = readFileSync(join(formerSources(), 'docs/installing.md'), 'utf8');
  const [, commands] = /^## Kubernetes$.*?^```sh\n(.*?)^```$/ms.exec(manual) ?? [];
  assert(commands);
  await sh(`rm -rf ${folder} && mkdir ${folder} && cp -r ${formerSources()}/deploy ${folder}`);
  await sh(commands, folder);
  await untilWhole(3);
  const edits = `/^    initial-cluster = /,/^    ]/d; s/# join = /join = /; s/^  replicas: .*/  replicas: ${size}/`;
  const file = 'deploy/kubernetes/flotilla.yaml';
  await sh(`sed -i '${edits}' ${file} && kubectl apply --filename ${file}`, folder);
  await untilWhole(size);
}
