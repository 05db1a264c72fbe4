import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { EventFollower } from '../../src/cli/status/event-follower.ts';
import type { ClusterEvent, ClusterEvents } from '../../src/cluster/node/index.ts';

const STEP = fc.record({
  node: fc.constantFrom('n1', 'n2'),
  act: fc.constantFrom('log', 'log', 'hide', 'show', 'restart', 'poll'),
  afterMs: fc.constantFrom(1, 1_000, 3_600_000),
});

test('[O5] a follower prints each event once, also of nodes that were missing for hours or have restarted', async () => {
  const check = fc.property(fc.array(STEP, { maxLength: 60, size: 'max' }), (steps) => {
    const nodes = ['n1', 'n2'].map((name) => ({
      name,
      starts: 0,
      isUp: true,
      kept: [] as ClusterEvent[],
    }));
    const follower = new EventFollower();
    const printed: string[] = [];
    let now = 0;
    const poll = () => {
      const from = follower.wantedFrom;
      const response: ClusterEvents = {
        more: 0,
        events: nodes.flatMap(({ isUp, kept }) =>
          isUp ? kept.filter(({ time }) => time >= from) : [],
        ),
        nodes: nodes.map(({ name, isUp, starts, kept }) =>
          isUp
            ? { name, state: 'up', process: `${starts}`, sequence: kept.length, keptSince: 0 }
            : { name, state: 'down' },
        ),
      };
      printed.push(...follower.take(response, now).map(({ message }) => message));
    };
    for (const { node: name, act, afterMs } of steps) {
      now += afterMs;
      const node = nodes[name === 'n1' ? 0 : 1] as (typeof nodes)[number];
      const event = {
        time: now,
        node: name,
        event: 'e',
        level: 'info',
        message: `${now}`,
        fields: {},
      } as const;
      if (act === 'poll') poll();
      else if (act === 'log') node.kept.push({ ...event, sequence: node.kept.length + 1 });
      else if (act === 'restart') Object.assign(node, { starts: node.starts + 1, kept: [] });
      else node.isUp = act === 'show';
    }
    for (const node of nodes) node.isUp = true;
    poll();
    poll();
    expect(new Set(printed).size).toBe(printed.length);
    const kept = nodes.flatMap((node) => node.kept.map(({ message }) => message));
    expect(printed).toEqual(expect.arrayContaining(kept));
    expect(now - follower.wantedFrom).toBeLessThan(60_000);
  });
  await fc.assert(check, { numRuns: 500 });
});
