/**
 * `npm run bench -- wire-costs` measures the costs of the wire for the model in `host.ts`: the processor time of a
 * frame, of forwarding a request, and of relaying it. Real nodes' connections exchange reads of items over loopback, all in this process.
 */

import type { ByteWriter } from '../../src/base/bytes/index.ts';
import { NEVER } from '../../src/base/ports/index.ts';
import type * as WireModule from '../../src/cluster/wire/index.ts';
import type * as PlatformModule from '../../src/platform/system/index.ts';
import { SimRandom } from '../../src/sim/random.ts';
import type * as StoreModule from '../../src/state/store/index.ts';
import { built } from './product.ts';

const { nodeClock: clock, nodeNetwork: network } =
  await built<typeof PlatformModule>('platform/system');
const { Peers, Relay } = await built<typeof WireModule>('cluster/wire');
const store = await built<typeof StoreModule>('state/store');

const NODES = 16;
const FIRST_PORT = 31_400;
const [GROUP, RELAYED] = [1, 10];
const BATCH = 32;
const ROUNDS = 7;
const ROUND_MS = 120;

const key = new Uint8Array(28);
const READ = { kind: 'read', group: 1, shard: 1, epoch: 1, key, consistent: true } as const;
const ITEM = { kind: 'item', item: { json: new Uint8Array(290), size: 270 } } as const;

const members = Array.from({ length: NODES }, (_, i) => ({
  name: `n${i + 10}`,
  address: `127.0.0.1:${FIRST_PORT + i}`,
}));

/** A node that answers every read with the same item. */
function nodeOf({ name, address }: WireModule.PeerAddress) {
  const ignore = () => undefined;
  const identity = { name, incarnation: name, listHash: '', clusterId: '1'.repeat(16) };
  let isArmed = false;
  const flush = () => {
    isArmed = false;
    peers.flush();
  };
  const peers: WireModule.Peers = new Peers({
    self: name,
    clock,
    network,
    random: new SimRandom(1, name),
    buggify: NEVER,
    hello: () => ({ ...identity, stream: 'main', http: '', peer: address, zone: '' }),
    onQueued: () => {
      if (!isArmed) clock.endOfTurn(flush, 2);
      isArmed = true;
    },
    handler: {
      ...{ onHello: ignore, onRefusal: ignore, onOtherProtocol: ignore, onUp: ignore },
      ...{ onRaft: ignore, onPosition: ignore, onSilent: ignore, onDown: ignore },
      position: () => 0,
      newestReplica: () => 0,
      onRequest: (_, service, payload, respond) => {
        if (service === RELAYED) return relay.onRequest(payload, respond);
        store.readGroupRequest(payload);
        respond((writer) => store.writeGroupReply(writer, ITEM));
      },
    },
  });
  const relay = new Relay({ peers, service: RELAYED, nodes: () => [], buggify: NEVER });
  return { peers, relay, address };
}

const nodes = members.map(nodeOf);
const [front] = nodes as [ReturnType<typeof nodeOf>];
await Promise.all(nodes.map(({ peers, address }) => peers.start(address)));
for (const { peers } of nodes) peers.follow(members);
while (nodes.some(({ peers }) => peers.up().length < NODES - 1)) {
  await new Promise<void>((resolve) => clock.after(20, resolve));
}

const write = (writer: ByteWriter) => store.writeGroupRequest(writer, READ);

/** Reads from a node, directly or through `way`. A relay is asked by hand, since `Relay` uses one only if the direct way is cut. */
function read(to: string, way: string | undefined): Promise<unknown> {
  return new Promise((resolve) => {
    const settle = (reply: WireModule.PeerReply) => {
      if (typeof reply !== 'object') throw new Error(`a read ended with ${reply}`);
      if (way) reply.u8();
      resolve(store.readGroupReply(reply));
    };
    if (way)
      front.peers.request(
        way,
        RELAYED,
        (w) => write(w.text(to).u8(GROUP).varint(3000)),
        3000,
        settle,
      );
    else front.relay.request(to, GROUP, write, 3_000, settle);
  });
}

/** Sends `batch` reads to each other node at a time. Returns the microseconds of processor time for each. */
async function costOf(batch: number, isRelayed = false): Promise<number> {
  const others = members.slice(1).map(({ name }) => name);
  const before = process.cpuUsage();
  const end = clock.monotonic() + ROUND_MS;
  let count = 0;
  for (; clock.monotonic() < end; count += batch * others.length) {
    const reads = others.flatMap((to, i) =>
      Array.from({ length: batch }, () => read(to, isRelayed ? others.at(i - 1) : undefined)),
    );
    await Promise.all(reads);
  }
  const { user, system } = process.cpuUsage(before);
  return (user + system) / count;
}

const rounds: { frame: number; forward: number; relay: number }[] = [];
for (let i = -4; i < ROUNDS; i++) {
  // A read costs `forward` and its share of two frames. A relayed one costs `relay` and a share of two more.
  const [alone, batched, relayed] = [
    await costOf(1),
    await costOf(BATCH),
    await costOf(BATCH, true),
  ];
  const frame = (alone - batched) / (2 - 2 / BATCH);
  const share = (2 * frame) / BATCH;
  // The first rounds are for the compiler.
  if (i >= 0) rounds.push({ frame, forward: batched - share, relay: relayed - batched - share });
}
for (const cost of ['frame', 'forward', 'relay'] as const) {
  const sorted = rounds.map((round) => round[cost]).sort((a, b) => a - b);
  console.log(`${cost}: ${sorted[ROUNDS >> 1]?.toFixed(1)} µs`);
}
await Promise.all(nodes.map(({ peers }) => peers.close()));
