import { inspect } from 'node:util';
import * as fc from 'fast-check';
import { utf8, utf8Text } from '../../src/base/bytes/index.ts';
import { SimRandom } from '../../src/sim/index.ts';
import { randomStatement } from '../api/dynamodb/partiql-random.ts';
import { type Body, type Call, OWN } from '../conformance/case.ts';
import { CASES } from '../conformance/index.ts';
import { ITEMS, TABLES, table } from '../conformance/tables.ts';
import { Mutator, Parts } from './mutator.ts';
import type { Server } from './servers.ts';

export const MILLISECONDS_MAX = 50;
/** A slow input is sent again and its least time counts, so that the compiler and the garbage collector do not. */
const TIMINGS = 50;
const INPUTS_OF_A_CASE = 25;
/** A case with more characters than this gives one input, since each is expensive to make. */
const LARGE = 10_000;
/** Cases with more than the largest item are left out: the time to read a body grows with its size. */
const CASE_MAX = 500_000;
const SHOWN_MAX = 600;

const BASES = CASES.map(({ operation, request, before }) => {
  return { operation, text: JSON.stringify([request, before]) };
}).filter(({ text }) => text.length <= CASE_MAX);
const PARTS = new Parts();
for (const { operation, request } of CASES) PARTS.add(operation, request);

export interface Tally {
  /** The time that an input may take on each node. The default is {@link MILLISECONDS_MAX}. */
  readonly msMax?: number;
  /** The number of inputs by the name of their error, or under `accepted`. */
  readonly answers: Map<string, number>;
  /** Crashes, errors of the server and slow answers, in words. */
  readonly wrong: string[];
}

/** Makes the tables of the conformance suite on an empty server, and sends it so many inputs. It stops at the first wrong answer. */
export async function playRound(
  server: Server,
  seed: number,
  inputs: number,
  tally: Tally,
): Promise<void> {
  const tables = [...TABLES, table('tab', 'pk:S'), table('pairs', 'pk:S sk:N')];
  await prepare(server, [...tables.map((one): Call => ['CreateTable', one]), ...ITEMS]);
  const random = new SimRandom(seed, 'inputs');
  const mutator = new Mutator(random, PARTS);
  for (let sent = 0; sent < inputs; ) {
    const { operation, before, bodies } = random.once(20)
      ? await statements(random)
      : mutations(random, mutator, sent);
    await prepare(server, before);
    for (const body of bodies.slice(0, inputs - sent)) {
      sent++;
      const wrong = await judge(server, operation, body, tally).catch(inspect);
      if (wrong === undefined) continue;
      const shown = Buffer.from(body.subarray(0, SHOWN_MAX)).toString();
      tally.wrong.push(
        `--seed ${seed} --inputs ${sent}: ${operation} of ${body.length} bytes ${shown}\n${wrong}`,
      );
      return;
    }
  }
}

interface Inputs {
  readonly operation: string;
  readonly before: readonly Call[];
  readonly bodies: readonly Uint8Array[];
}

async function statements(random: SimRandom): Promise<Inputs> {
  const drawn = await fc.sample(randomStatement, {
    seed: random.uint32(),
    numRuns: INPUTS_OF_A_CASE,
  });
  return { operation: 'ExecuteStatement', before: [], bodies: drawn.map(bytesOf) };
}

function mutations(random: SimRandom, mutator: Mutator, number: number): Inputs {
  const { operation, text } = random.pick(BASES);
  const own = number.toString(36).padStart(OWN.length, 'A');
  const [request, before] = JSON.parse(text.replaceAll(OWN, own)) as [Body, Call[]];
  const length = text.length > LARGE ? 1 : INPUTS_OF_A_CASE;
  return {
    operation,
    before,
    bodies: Array.from({ length }, () => mutator.mutated(operation, request)),
  };
}

/** A call may be refused, since earlier inputs may have changed its table. */
async function prepare(server: Server, calls: readonly Call[]): Promise<void> {
  for (const [operation, body] of calls) {
    await server.answer(operation, bytesOf(body));
    if (operation.endsWith('Table')) await server.settle();
  }
}

function bytesOf(body: Body): Uint8Array {
  return utf8(typeof body === 'string' ? body : JSON.stringify(body));
}

/** No thread works for longer than this clock shows, but it includes the time of other processes. */
function wallMs(): number {
  return performance.now();
}

/** This includes other threads, such as the compiler's and those of other tests. */
function processorMs(): number {
  const { user, system } = process.cpuUsage();
  return (user + system) / 1000;
}

/** Returns what is wrong with the response. Rejects if there is none, or if it is not JSON. */
async function judge(
  server: Server,
  operation: string,
  body: Uint8Array,
  { answers, msMax = MILLISECONDS_MAX }: Tally,
): Promise<string | undefined> {
  let leastMs = Number.POSITIVE_INFINITY;
  for (let timing = 0; timing < TIMINGS && (timing === 0 || leastMs > msMax); timing++) {
    const now = timing % 2 === 0 ? wallMs : processorMs;
    const began = now();
    const { status, error = 'accepted', body: answer } = await server.answer(operation, body);
    leastMs = Math.min(leastMs, (now() - began) / server.nodes);
    if (timing === 0) answers.set(error, (answers.get(error) ?? 0) + 1);
    if (status >= 500) return `status ${status}: ${utf8Text(answer)}`;
    if (answer.length > 0) JSON.parse(utf8Text(answer));
  }
  return leastMs > msMax ? `${leastMs} ms of processor time` : undefined;
}
