import type { CheckFinding, CheckName } from '../../../src/server/doctor/index.ts';
import { sleep } from '../../harness/proc.ts';
import type { Member } from './member.ts';
import type { Region } from './region.ts';

/** Each question starts a process, which competes with the nodes. */
const POLL_MS = 4_000;
/** The doctor judges a disk by its last two minutes. */
const NAMING_SECONDS = 150;
/** The warnings that every region of one node gets. It has only a replica, and the main region takes the backups. */
const OF_ONE_NODE =
  /only 1 of 3 replicas$|^the cluster can lose no further host$|^table sessions has no backup/;

/** Returns the warnings and problems that `flotilla doctor` reports, apart from those that one node cannot avoid. */
export async function complaintsOf(region: Region, ...args: readonly string[]): Promise<string[]> {
  const text = await region.command(['doctor', '--json', ...args], [0, 1]);
  if (text === '') return ['the doctor got no status'];
  const isExpected = (message: string) => region.members.length === 1 && OF_ONE_NODE.test(message);
  return (JSON.parse(text).findings as CheckFinding[])
    .filter(
      ({ state, message }) =>
        state === 'problem' || state === 'unknown' || (state === 'warning' && !isExpected(message)),
    )
    .map(({ message }) => message);
}

export async function untilGreen(
  region: Region,
  checks: readonly CheckName[],
  seconds = 600,
): Promise<void> {
  for (const deadline = performance.now() + 1000 * seconds; ; await sleep(POLL_MS)) {
    const complaints = await complaintsOf(region, '--checks', checks.join());
    if (complaints.length === 0) return;
    if (performance.now() > deadline)
      throw new Error(
        `after ${seconds} s, the doctor of ${region.name} says: ${complaints.join('; ')}`,
      );
  }
}

/** Asks a healthy node until a complaint names the victim and fits its fault, and returns that complaint. */
export async function untilNamed(region: Region, victim: Member, symptom: RegExp): Promise<string> {
  const { endpoint } = region.members.find((member) => member !== victim) as Member;
  for (const deadline = performance.now() + 1000 * NAMING_SECONDS; ; ) {
    await sleep(POLL_MS);
    const complaints = await complaintsOf(
      region,
      '--checks',
      'nodes,disks',
      '--endpoint',
      endpoint,
    );
    const found = complaints.find(
      (text) => /\bn\d\b/.exec(text)?.[0] === victim.name && symptom.test(text),
    );
    if (found) return found;
    if (performance.now() > deadline)
      throw new Error(
        `no finding on ${victim.name} matches ${symptom}: [${complaints.join('; ')}]`,
      );
  }
}
