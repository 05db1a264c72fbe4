import { expect, test } from 'vitest';
import { Monitor } from '../../../src/base/monitor/index.ts';
import {
  type LostDirectoryOptions,
  runWithoutDirectory,
} from '../../../src/cluster/node/repair/lost-directory.ts';
import { nodeHost } from '../../../src/platform/system/index.ts';
import { VirtualTime } from '../../../src/sim/index.ts';

/** The node `lost` has lost its directory, and `down` does not answer. */
test.each([
  [[['a', 'b', 'lost']], true],
  [
    [
      ['a', 'b', 'lost'],
      ['a', 'b', 'c'],
    ],
    true,
  ],
  [
    [
      ['a', 'b', 'lost'],
      ['a', 'down', 'lost'],
    ],
    false,
  ],
  [undefined, false],
])(
  '[L6] during a change with the voters %j, a node without its directory exits: %s',
  async (sets, exits) => {
    const time = new VirtualTime(nodeHost());
    const { clock } = time.process('lost');
    const group = {
      id: 1,
      leader: 'a',
      changing: true,
      voters: ['a', 'b', 'lost'],
      voterSets: sets?.map((set) => set.map((node) => ({ node, counts: true }))),
      lag: { a: 0, b: 0, c: 0, lost: 0, down: null },
      quarantined: { lost: 'its directory is lost' },
    };
    const refusals: string[] = [];
    const refuse = (reason: string) => refusals.push(reason);
    const options = {
      node: { clock, monitor: new Monitor(clock), refuse, initialCluster: [] },
      self: 'lost',
      replicas: { all: () => [{ group: 1, close() {} }], broken: [] },
      status: async () => ({ groups: [group], nodes: [] }),
      isStopping: () => false,
      onRedundant() {},
    };
    void runWithoutDirectory(options as unknown as LostDirectoryOptions, 'it is gone');
    await time.run(60_000);
    expect(refusals).toHaveLength(Number(exits));
  },
);
