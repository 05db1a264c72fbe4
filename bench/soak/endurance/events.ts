import { Prng } from '../../../test/support/prng.ts';
import { sleep } from '../../harness/proc.ts';
import type { Heal } from '../sick-node/hosts.ts';
import { untilGreen, untilNamed } from './doctor.ts';
import type { Member } from './member.ts';
import type { Monitor } from './monitor.ts';
import { addIndex, replaceNode, restore, rotate } from './operations.ts';
import type { Region } from './region.ts';
import type { Scene } from './scene.ts';

const INTERVAL_MS_MAX = 180_000;
/** A node closes its connections after a freeze of more than 8 s. */
const FAULT_MS_MIN = 10_000;
const LINK_DELAY_MS = 200;
const DISK_WRITES_PER_SECOND = 5;
const SILENT = /does not answer/;

interface Event {
  /** The members that it may hit. Such an event waits until the cluster has recovered from the last one. */
  readonly victims?: (region: Region) => readonly Member[];
  readonly play: (scene: Scene, victim: Member, faultMs: number) => Promise<void>;
}

const all = ({ members }: Region) => members;
const restartable = ({ members, first }: Region) => members.filter((member) => member !== first);

export const EVENTS: Readonly<Record<string, Event>> = {
  kill: {
    victims: restartable,
    play: fault(SILENT, async (victim, region) => {
      await victim.host.kill();
      return () => region.start(victim);
    }),
  },
  freeze: { victims: all, play: fault(SILENT, ({ host }) => host.freeze()) },
  'slow-link': { victims: all, play: fault(/round trip/, ({ host }) => host.delay(LINK_DELAY_MS)) },
  'slow-disk': {
    victims: all,
    play: fault(/a write|the log has been writing/, ({ host }) =>
      host.slowDisk(DISK_WRITES_PER_SECOND),
    ),
  },
  replace: { victims: restartable, play: replaceNode },
  index: { play: addIndex },
  rotate: { play: rotate },
  restore: { play: restore },
};

/** A fault lasts for its time, and until the doctor has named it. */
function fault(
  symptom: RegExp,
  begin: (victim: Member, region: Region) => Heal | Promise<Heal>,
): Event['play'] {
  return async ({ deployment: { main }, violations, output }, victim, faultMs) => {
    const heal = await begin(victim, main);
    const diagnose = async () => output.say(`doctor: ${await untilNamed(main, victim, symptom)}`);
    await Promise.all([sleep(faultMs), violations.attempt('faults', diagnose)]);
    await heal();
  };
}

/**
 * Plays rounds in which each kind of event happens once, in an order from the seed. The first round is completed even if that takes
 * longer than `durationMs`. `measure` is called between two events when the cluster has recovered, and its time does not count.
 */
export async function playEvents(
  scene: Scene,
  monitor: Monitor,
  kinds: readonly string[],
  seed: number,
  durationMs: number,
  measure?: () => Promise<void>,
): Promise<void> {
  const { main } = scene.deployment;
  const random = new Prng(seed);
  let began = performance.now();
  const elapsed = () => performance.now() - began;
  const intervalMs = Math.min(INTERVAL_MS_MAX, durationMs / (kinds.length + 1));
  const faultMs = Math.max(FAULT_MS_MIN, intervalMs / 3);
  // The paced load runs for at least this long before and after each event.
  const marginMs = intervalMs / 6;
  const round: string[] = [];
  let dueAt = intervalMs / 2;
  for (let i = 0; i < kinds.length || Math.max(dueAt, elapsed()) + intervalMs < durationMs; i++) {
    if (round.length === 0) round.push(...kinds);
    const [kind = ''] = round.splice(random.below(round.length), 1);
    const { victims, play } = EVENTS[kind] as Event;
    const candidates = (victims ?? all)(main);
    const victim = candidates[random.below(candidates.length)] as Member;
    if (measure && i > 0) {
      await sleep(Math.max(marginMs, dueAt - marginMs - elapsed()));
      await untilGreen(main, ['nodes', 'groups']);
      const pausedAt = performance.now();
      await measure();
      began += performance.now() - pausedAt;
      dueAt = elapsed() + marginMs;
    }
    await sleep(Math.max(0, dueAt - elapsed()));
    dueAt = elapsed() + intervalMs;
    if (victims) await untilGreen(main, ['nodes', 'groups']);
    await monitor.mark(victims ? `${kind} ${victim.name}` : kind, () =>
      play(scene, victim, faultMs),
    );
  }
  // The recovery from the last event is under load, too.
  await untilGreen(main, ['groups']);
  await sleep(Math.max(0, durationMs - elapsed()));
}
