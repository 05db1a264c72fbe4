import { describe, expect, test } from 'vitest';
import { FLOOR_LEVEL } from '../../../src/base/levels/index.ts';
import type { Connection } from '../../../src/base/ports/index.ts';
import { FRAME_BODY_BYTES_MAX, NO_CLUSTER } from '../../../src/cluster/wire/frame.ts';
import type { Hello, PeerRejection } from '../../../src/cluster/wire/hello.ts';
import { Link, type LinkHandler } from '../../../src/cluster/wire/link.ts';
import type { LinkReply } from '../../../src/cluster/wire/pending-requests.ts';
import { nodeHost } from '../../../src/platform/system/index.ts';
import type { Message } from '../../../src/raft/index.ts';
import { VirtualTime } from '../../../src/sim/index.ts';

const CLUSTER = '00000000000000aa';

class TestConnection implements Connection {
  readonly sent: Uint8Array[] = [];
  bufferedBytes = 0;
  isClosed = false;
  send(chunks: readonly Uint8Array[]): void {
    this.sent.push(...chunks);
  }
  pause(): void {}
  resume(): void {}
  close(): void {
    this.isClosed = true;
  }
}

class Side {
  readonly connection = new TestConnection();
  readonly events: string[] = [];
  readonly link: Link;
  refuse: PeerRejection | undefined;

  constructor(time: VirtualTime, name: string, clusterId = CLUSTER, more: Partial<Hello> = {}) {
    const handler: LinkHandler = {
      position: () => 0,
      newestReplica: () => 0,
      onPosition: () => {},
      onHello: (hello) => {
        this.events.push(`hello ${hello.name}`);
        return this.refuse;
      },
      onRefusal: ({ reason }) => this.events.push(`refused: ${reason}`),
      onOtherProtocol: (version) => this.events.push(`speaks ${version}`),
      onRaft: (group, message) => this.events.push(`raft ${group} ${message.type}`),
      onRequest: (service, payload, respond) => {
        const text = payload.text();
        this.events.push(`request ${service} ${text}`);
        if (text === 'flood') respond((writer) => writer.raw(new Uint8Array(FRAME_BODY_BYTES_MAX)));
        else if (text !== 'silence') respond((writer) => writer.text(`re ${text}`));
      },
      onDown: (refused) => this.events.push(refused ? 'down, refused' : 'down'),
      onSilent: () => this.events.push('silent'),
      onTooLarge: () => this.events.push('too large'),
      onQueued: () => {},
    };
    this.link = new Link(time.process(name).clock, this.connection, clusterId, handler);
    this.link.sendHello({ ...helloOf(name, clusterId), ...more });
  }

  /** Delivers everything that this side has sent to the other side. */
  deliver(to: Side): void {
    this.link.flush();
    for (const chunk of this.connection.sent.splice(0)) to.link.onData(chunk);
  }
}

function helloOf(name: string, clusterId: string): Hello {
  const hello = { name, incarnation: `i-${name}`, listHash: '', clusterId };
  return { ...hello, stream: 'main', http: '', peer: '', zone: '' };
}

function pair(clusterB = CLUSTER) {
  const time = new VirtualTime(nodeHost());
  const a = new Side(time, 'a');
  const b = new Side(time, 'b', clusterB);
  a.deliver(b);
  b.deliver(a);
  return { time, a, b };
}

function ask(side: Side, text: string, timeoutMs = 5_000): (string | undefined)[] {
  const answers: (string | undefined)[] = [];
  const settle = (reply: LinkReply) =>
    answers.push(typeof reply === 'object' ? reply.text() : reply);
  const taken = side.link.request(7, (writer) => writer.text(text), timeoutMs, settle);
  return taken ? answers : ['congested'];
}

const HEARTBEAT: Message = {
  type: 'heartbeat',
  from: 1,
  to: 2,
  term: 1,
  incarnation: 'i-a',
  commit: 0,
  round: 0,
};

describe('a link', () => {
  test('answers requests, each exactly once', () => {
    const { a, b } = pair();
    const first = ask(a, 'one');
    const second = ask(a, 'two');
    a.deliver(b);
    b.deliver(a);
    a.link.close('a test');
    expect([first, second]).toEqual([['re one'], ['re two']]);
  });

  test('tells everybody who waits when the connection breaks, and nobody twice', () => {
    const { a, b } = pair();
    const waits = ask(a, 'silence');
    a.deliver(b);
    a.link.onClose('closed');
    a.link.close('a test');
    expect(waits).toEqual([undefined]);
    expect(a.events.filter((event) => event === 'down')).toHaveLength(1);
    expect(a.link.isUp).toBe(false);
  });

  test('[R10] takes a second of silence for a stall, and five for the end', async () => {
    const { time, a, b } = pair();
    const waits = ask(a, 'silence', 60_000);
    a.deliver(b);
    const tick = async (times: number) => {
      for (let i = 0; i < times; i++) {
        await time.pass(250);
        a.link.tick();
      }
    };
    await tick(4);
    expect([a.link.isUp, waits]).toEqual([true, []]);
    await tick(1);
    expect([a.link.isUp, waits]).toEqual([false, [undefined]]);
    b.link.tick();
    b.link.tick();
    b.deliver(a);
    expect(a.link.isUp).toBe(true);
    await tick(21);
    expect(a.connection.isClosed).toBe(true);
    expect(a.events).toContain('down');
  });

  test('[R10] a late tick is a stall of its own, and not the silence of the peer', async () => {
    const { time, a } = pair();
    await time.pass(30_000);
    a.link.tick();
    expect(a.connection.isClosed).toBe(false);
    expect(a.link.isUp).toBe(true);
  });

  test('[R10] [F19] a node that stalls all the time still gives up a peer that is gone, and keeps one that is there', async () => {
    const { time, a, b } = pair();
    const waits = ask(a, 'silence', 600_000);
    const stall = async () => {
      await time.pass(600);
      a.link.tick();
    };
    for (let i = 0; i < 100; i++) {
      await stall();
      // The data is read after the tick, as in an event loop that reads its sockets late.
      b.link.tick();
      b.deliver(a);
    }
    expect([a.link.isUp, waits]).toEqual([true, []]);
    for (let i = 0; i < 6; i++) await stall();
    expect([a.link.isUp, waits]).toEqual([false, [undefined]]);
    for (let i = 0; i < 16; i++) await stall();
    expect(a.connection.isClosed).toBe(true);
    expect(a.events.slice(-2)).toEqual(['silent', 'down']);
  });

  test('[R10] a stall counts as one tick, also after a peer was quiet for a while', async () => {
    const { time, a, b } = pair();
    for (const ms of [250, 250, 250, 600]) {
      await time.pass(ms);
      a.link.tick();
      b.link.tick();
    }
    b.deliver(a);
    await time.pass(250);
    a.link.tick();
    expect(a.events).not.toContain('silent');
  });

  test('a request that nobody answers ends with its time', async () => {
    const { time, a, b } = pair();
    const waits = ask(a, 'silence', 700);
    for (let i = 0; i < 4; i++) {
      await time.pass(250);
      a.link.tick();
      b.link.tick();
      a.deliver(b);
      b.deliver(a);
    }
    expect(waits).toEqual([undefined]);
    expect(a.link.isUp).toBe(true);
  });

  test('[S4] refuses requests and drops raft messages while too much waits to be sent', () => {
    const { a, b } = pair();
    a.connection.bufferedBytes = 65 * 1024 * 1024;
    expect(ask(a, 'one')).toEqual(['congested']);
    a.link.sendRaft(1, HEARTBEAT);
    a.deliver(b);
    expect(b.events).toEqual(['hello a']);
    a.connection.bufferedBytes = 0;
    a.link.sendRaft(1, HEARTBEAT);
    a.deliver(b);
    expect(b.events).toEqual(['hello a', 'raft 1 heartbeat']);
  });

  test('[C7] a refused peer is told why, and nothing else is taken from it', () => {
    const time = new VirtualTime(nodeHost());
    const a = new Side(time, 'a');
    const b = new Side(time, 'b');
    b.refuse = { reason: 'no', isFinal: false };
    a.deliver(b);
    b.deliver(a);
    expect(a.events).toEqual(['hello b', 'refused: no', 'down']);
    a.link.flush();
    expect(b.link.peer).toBeUndefined();
  });

  test('[N1] [C7] raft messages of another cluster close the connection; before this node is formed they are dropped', () => {
    const other = pair('00000000000000bb');
    other.a.link.sendRaft(1, HEARTBEAT);
    other.a.deliver(other.b);
    expect(other.b.events).toEqual(['hello a', 'down']);

    const unformed = pair(NO_CLUSTER);
    unformed.a.link.sendRaft(1, HEARTBEAT);
    unformed.a.deliver(unformed.b);
    expect(unformed.b.events).toEqual(['hello a']);
    unformed.b.link.joinCluster(CLUSTER);
    unformed.a.link.sendRaft(1, HEARTBEAT);
    unformed.a.deliver(unformed.b);
    expect(unformed.b.events).toEqual(['hello a', 'raft 1 heartbeat']);
  });

  test('[N1] whatever is malformed closes the connection, and ends what waits', () => {
    const { a } = pair();
    const waits = ask(a, 'one');
    a.link.onData(new Uint8Array(100).fill(1));
    expect(a.connection.isClosed).toBe(true);
    expect(waits).toEqual([undefined]);
    expect(a.events.at(-1)).toBe('down');
  });

  test('[N1] an answer that cannot be read counts as none', () => {
    const { a, b } = pair();
    const answers: (string | undefined)[] = [];
    a.link.request(
      7,
      (writer) => writer.text('one'),
      5_000,
      (reply) => {
        if (typeof reply === 'object') reply.raw(1_000);
        answers.push(undefined);
      },
    );
    a.deliver(b);
    b.deliver(a);
    expect(answers).toEqual([undefined]);
    expect(a.connection.isClosed).toBe(true);
  });

  test('a message before the hello closes the connection', () => {
    const time = new VirtualTime(nodeHost());
    const a = new Side(time, 'a');
    const b = new Side(time, 'b');
    b.deliver(a);
    a.connection.sent.length = 0; // This loses the hello.
    a.link.sendRaft(1, HEARTBEAT);
    a.deliver(b);
    expect(b.events).toEqual(['down']);
  });
});

describe('[N2] large messages', () => {
  /** Sends a request of about this many bytes. Its outcome is appended to the list. */
  function ask({ link }: Side, bytes: number, outcomes: unknown[]): void {
    link.request(
      1,
      (writer) => writer.text(`${bytes}`).raw(new Uint8Array(bytes)),
      1_000,
      (reply) => outcomes.push(typeof reply === 'object' ? reply.text() : reply),
    );
  }

  test('one that fits into a frame only by itself arrives after the earlier ones', () => {
    const { a, b } = pair();
    const sizes = [3_000_000, FRAME_BODY_BYTES_MAX - 2_000, 1];
    const outcomes: unknown[] = [];
    for (const bytes of sizes) ask(a, bytes, outcomes);
    a.deliver(b);
    b.deliver(a);
    expect(outcomes).toEqual(sizes.map((bytes) => `re ${bytes}`));
  });

  test('a request that fits into no frame fails alone', () => {
    const { a, b } = pair();
    const outcomes: unknown[] = [];
    for (const bytes of [1, FRAME_BODY_BYTES_MAX, 2]) ask(a, bytes, outcomes);
    a.deliver(b);
    b.deliver(a);
    expect(outcomes).toEqual(['too-large', 're 1', 're 2']);
    expect(a.events).toContain('too large');
  });

  test('a response that fits into no frame is dropped alone', () => {
    const { a, b } = pair();
    const outcomes: unknown[] = [];
    a.link.request(
      1,
      (writer) => writer.text('flood'),
      1_000,
      (reply) => outcomes.push(reply),
    );
    ask(a, 1, outcomes);
    a.deliver(b);
    b.deliver(a);
    expect(outcomes).toEqual(['re 1']);
    expect([a.link.isUp, b.events.includes('too large')]).toEqual([true, true]);
  });
});

describe('a link that neither side needs', () => {
  async function idlePair() {
    const time = new VirtualTime(nodeHost());
    const a = new Side(time, 'a', CLUSTER, { levels: [1, FLOOR_LEVEL] });
    const b = new Side(time, 'b', CLUSTER, { levels: [1, FLOOR_LEVEL] });
    const exchange = () => {
      for (let i = 0; i < 2; i++) {
        a.deliver(b);
        b.deliver(a);
      }
    };
    const idle = async (ticks: number) => {
      for (let i = 0; i < ticks; i++) {
        await time.pass(250);
        for (const { link } of [a, b]) link.tick(false);
        exchange();
      }
    };
    exchange();
    await idle(2);
    return { time, a, b, exchange, idle };
  }

  test('[R13] is quiet, stays up, and carries a request at any time', async () => {
    const { a, b, exchange, idle } = await idlePair();
    await idle(100);
    expect([a.link.isQuiet, b.link.isQuiet, a.link.isUp]).toEqual([true, true, true]);
    const answers = ask(a, 'one');
    exchange();
    expect(answers).toEqual(['re one']);
    expect(a.link.isAtRest).toBe(true);
  });

  test('[R13] [Y5] forgets the room for journals, whose changes it does not carry', async () => {
    const { a, b, exchange, idle } = await idlePair();
    b.link.need();
    b.link.reports.sendJournalRoom({ backlogBytes: 0, fullStreams: new Set([7]) });
    exchange();
    expect(a.link.reports.journalRoom).toEqual({ backlogBytes: 0, fullStreams: new Set([7]) });
    await idle(4);
    a.link.need();
    expect(a.link.reports.journalRoom).toBeUndefined();
  });

  test('[R13] fails a request that gets no answer as early as with keep-alives', async () => {
    const { time, a, idle } = await idlePair();
    await idle(100);
    const answers = ask(a, 'one');
    for (let i = 0; i < 5; i++) {
      await time.pass(251);
      a.link.tick(false);
    }
    expect(answers).toEqual([undefined]);
  });

  test('[R13] becomes quiet on both sides although a frame was lost', async () => {
    const { time, a, b, exchange, idle } = await idlePair();
    a.link.need();
    exchange();
    await time.pass(250);
    a.link.tick(false);
    a.link.flush();
    a.connection.sent.length = 0;
    await idle(8);
    expect([a.link.isQuiet, b.link.isQuiet, b.link.isUp]).toEqual([true, true, true]);
  });

  // The clocks of a frozen sender stand still, so that its frame looks the same to the receiver.
  test.each([
    [4_000, 'request 7 late'],
    [6_000, 'down'],
  ])('[R13] [S9] gets a request that was held up for %i ms: %s', async (ms, event) => {
    const { time, a, b, idle } = await idlePair();
    await idle(40);
    ask(a, 'late');
    a.link.flush();
    await time.pass(ms);
    a.deliver(b);
    expect(b.events).toEqual(['hello a', event]);
  });
});
