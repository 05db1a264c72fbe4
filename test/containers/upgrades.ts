import assert from 'node:assert/strict';
import { FLOOR_LEVEL, NEWEST_LEVEL } from '../../src/base/levels/index.ts';
import { blockWith } from '../support/manual.ts';
import { assertZones } from './chart.ts';
import {
  claims,
  clear,
  k,
  offerVolumes,
  pods,
  statusVia,
  UPGRADE,
  untilReconciled,
  untilWhole,
} from './kubernetes.ts';
import { Load } from './load.ts';
import { formerSources, IMAGE } from './places.ts';
import { task } from './scene.ts';
import { attempt, sh, until } from './shell.ts';
import { resize } from './sizes.ts';
import { INSTALL } from './updates.ts';

const APPLY = 'kubectl apply --filename deploy/kubernetes';
const FROM_MANIFEST = `kubectl create namespace flotilla && ${APPLY}`;

const rendered = (size: number) =>
  `helm template flotilla deploy/helm/flotilla --namespace flotilla --set size=${size} | kubectl apply --filename -`;

/** Three pods of the last release get this release's manifest, and kubectl then changes their number. */
export function manifest(): Promise<void> {
  return upgrade(
    'the manifest',
    FROM_MANIFEST,
    3,
    () => sh(APPLY),
    async (load) => {
      await task('helm template with four pods', load, () => resize(4, rendered(4)), { down: 0 });
      await task('the manifest over four pods', load, () => resize(4, APPLY), { down: 0 });
      await task('helm template with three pods', load, () => resize(3, rendered(3)));
    },
  );
}

/** The chart takes over a cluster of the last release whose manifest was rendered for four pods. */
export function takeover(): Promise<void> {
  const scaled = `kubectl create namespace flotilla && ${rendered(4)}`;
  const command = `${blockWith('kubernetes.md', '--take-ownership').trim()} --timeout 14m`;
  return upgrade('the manifest, by Helm', scaled, 4, () => sh(command));
}

export function release(): Promise<void> {
  return upgrade(
    'the chart',
    INSTALL,
    3,
    () => sh(UPGRADE),
    async (load) => {
      await task('larger volumes', load, growVolumes, { down: 0 });
      await task('a second claim for each pod', load, addClaims);
    },
  );
}

/** Helm 3 computes its patches itself. */
export function releaseOfHelm3(): Promise<void> {
  const older = (command: string) => command.replace('helm', 'helm3');
  return upgrade('the chart, by Helm 3', older(INSTALL), 3, () => sh(older(UPGRADE)));
}

export const wayBack = () => goBack('helm');
export const wayBackOfHelm3 = () => goBack('helm3');

async function goBack(helm: string): Promise<void> {
  const own = (command: string) => command.replace(/^helm /m, `${helm} `);
  const change = `${own(UPGRADE)} --set options.max-level=${FLOOR_LEVEL}`;
  await clear();
  await sh(own(INSTALL), formerSources());
  await untilWhole(3);
  const load = await Load.start();
  try {
    await task(`an upgrade that ${helm} gives up on, and its repetition`, load, async () => {
      assert.match((await attempt(`${change},drainSeconds=1`)).text, /the job keeps trying/);
      await sh(change);
    });
    await task("the manual's way back", load, async () => {
      await sh(own(blockWith('upgrading.md', 'helm rollback flotilla')).replace('REVISION', '1'));
      await untilReconciled();
      await untilWhole(3);
      const images = await k(
        "get pods flotilla-0 flotilla-1 flotilla-2 --output jsonpath='{..spec.containers[0].image}'",
      );
      assert.deepEqual(images.split(' '), Array(3).fill(IMAGE.former));
    });
  } finally {
    await load.stop();
  }
}

/** `install` runs in the sources of the last release. */
async function upgrade(
  from: string,
  install: string,
  size: number,
  change: () => Promise<unknown>,
  afterwards?: (load: Load) => Promise<void>,
): Promise<void> {
  await clear();
  await sh(install, formerSources());
  await untilWhole(size);
  const load = await Load.start();
  try {
    await task(`an upgrade of ${size} pods of the last release from ${from}`, load, async () => {
      await change();
      await untilReconciled();
      await untilWhole(size);
      const hasLevel = async () => (await statusVia('flotilla-0')).level === NEWEST_LEVEL;
      await until('the cluster has the newest level', hasLevel);
    });
    await assertZones();
    await afterwards?.(load);
  } finally {
    await load.stop();
  }
}

async function growVolumes(): Promise<void> {
  const before = await pods();
  await sh(`${UPGRADE} --set storage.size=30Gi`);
  assert.equal(await k("get pvc --output jsonpath='{..requests.storage}'"), '30Gi 30Gi 30Gi');
  assert.deepEqual(await pods(), before);
}

async function addClaims(): Promise<void> {
  await offerVolumes();
  await sh(`${UPGRADE} --set audit.enabled=true`);
  await untilWhole(3);
  assert.equal((await claims()).length, 6);
  await k('exec flotilla-0 -c flotilla -- flotilla audit verify /var/log/flotilla-audit');
}
