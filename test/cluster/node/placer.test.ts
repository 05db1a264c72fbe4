import { expect, test } from 'vitest';
import { Monitor } from '../../../src/base/monitor/index.ts';
import { Placer, type PlacerOptions } from '../../../src/cluster/node/members/placer.ts';
import { nodeHost } from '../../../src/platform/system/index.ts';
import { VirtualTime } from '../../../src/sim/index.ts';
import {
  type ControllerCommand,
  decodeControllerCommand,
} from '../../../src/state/controller/index.ts';
import { formed } from '../../state/controller/support.ts';

const REPLACE_AFTER_MS = 60_000;
const TICK_MS = 100;

/** The controller's leader, on n1, ticked by hand; n4 is away. */
async function leader({ isHeard = false } = {}) {
  const { machine } = await formed(4);
  const time = new VirtualTime(nodeHost());
  const { clock } = time.process('n1');
  const proposed: ControllerCommand[] = [];
  const replica = {
    isCurrent: true,
    term: 1,
    propose: (command: Uint8Array, done: () => void) => {
      proposed.push(decodeControllerCommand(command));
      done();
    },
  };
  const fatal = (error: unknown) => {
    throw error;
  };
  const monitor = new Monitor(clock);
  const placer = new Placer({
    node: { identity: { name: 'n1' }, clock, monitor, fatal, replaceAfterMs: REPLACE_AFTER_MS },
    replicas: { controller: { replica, machine } },
    peers: { isUp: (name: string) => name !== 'n4' },
    isHeard: () => Promise.resolve(isHeard),
  } as unknown as PlacerOptions);
  const run = async (ms: number, tickMs = TICK_MS) => {
    for (let passed = 0; passed < ms; passed += tickMs) {
      await time.pass(tickMs);
      placer.tick();
    }
  };
  const dead = () => proposed.flatMap((command) => (command.kind === 'place' ? command.dead : []));
  return { run, dead, replica };
}

test('[C5] [F19] a node that is away is replaced in time by a leader that stalls now and then, and stalls do not count', async () => {
  const { run, dead } = await leader();
  for (let i = 0; i < 5; i++) {
    await run(10_000);
    await run(20_000, 20_000);
  }
  expect(dead()).toEqual([]);
  await run(10_000);
  expect(new Set(dead())).toEqual(new Set(['n4']));
});

test('[C5] whoever begins to lead waits the whole time again', async () => {
  const { run, dead, replica } = await leader();
  await run(REPLACE_AFTER_MS - 1_000);
  replica.term++;
  await run(REPLACE_AFTER_MS - 1_000);
  expect(dead()).toEqual([]);
  await run(2_000);
  expect(new Set(dead())).toEqual(new Set(['n4']));
});

test('[F11] a node that another one hears is not replaced', async () => {
  const { run, dead } = await leader({ isHeard: true });
  await run(3 * REPLACE_AFTER_MS);
  expect(dead()).toEqual([]);
});
