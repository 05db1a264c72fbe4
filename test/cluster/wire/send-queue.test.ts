import { describe, expect, test } from 'vitest';
import { FRAMES_PER_TURN, HOLD_MS_MAX, SendQueue } from '../../../src/cluster/wire/send-queue.ts';

/** A node that has so many messages for each of its peers. */
function nodeWith(counts: readonly number[]) {
  let sent: number[] = [];
  const atEnd: (() => void)[] = [];
  const node = { now: 0, askedTurns: 0 };
  const links = counts.map((queued, peer) => ({
    queued,
    queuedAt: 0,
    isUrgent: false,
    flush() {
      this.queued = 0;
      sent.push(peer);
    },
  }));
  const clock = { monotonic: () => node.now, endOfTurn: (run: () => void) => void atEnd.push(run) };
  const queue = new SendQueue(clock, () => node.askedTurns++);
  /** Returns the peers that got a frame. */
  const turn = () => {
    sent = [];
    queue.flush(links);
    for (const run of atEnd.splice(0)) run();
    return sent;
  };
  return { node, links, turn };
}

const times = (count: number, messages: number) => new Array<number>(count).fill(messages);

describe('the frames of a turn', () => {
  test('all leave at once if they are few, however many peers there are', () => {
    const { node, turn } = nodeWith([...times(FRAMES_PER_TURN, 1), ...times(90, 0)]);
    expect(turn()).toHaveLength(FRAMES_PER_TURN);
    expect(node.askedTurns).toBe(0);
  });

  test('leave fullest first, and further turns are asked for until none is left', () => {
    const { node, turn } = nodeWith([
      1,
      ...times(FRAMES_PER_TURN, 2),
      ...times(FRAMES_PER_TURN, 3),
    ]);
    expect(Math.min(...turn())).toBe(1 + FRAMES_PER_TURN);
    expect(Math.min(...turn())).toBe(1);
    expect(node.askedTurns).toBe(2);
    expect(turn()).toEqual([0]);
    expect(node.askedTurns).toBe(2);
  });

  test('do not keep an urgent one waiting, nor a thin one for long', () => {
    const { node, links, turn } = nodeWith([1, 1, ...times(FRAMES_PER_TURN + 1, 5)]);
    Object.assign(links[1] ?? {}, { isUrgent: true });
    const sentAt: number[][] = [[], []];
    for (; node.now < 2 * HOLD_MS_MAX; node.now++) {
      for (const link of links.slice(2)) Object.assign(link, { queued: 5, queuedAt: node.now });
      for (const peer of turn()) sentAt[peer]?.push(node.now);
    }
    expect(sentAt).toEqual([[HOLD_MS_MAX], [0]]);
  });
});
