import { expect, test } from 'vitest';
import { NEWEST_LEVEL } from '../../../src/base/levels/index.ts';
import type { Credentials } from '../../../src/platform/sigv4/index.ts';
import type { KeyRequest } from '../../../src/server/auth/index.ts';
import { Faults } from '../../../src/sim/faults/faults.ts';
import { Operator } from '../../../src/sim/faults/operator.ts';
import { isUp } from '../../../src/sim/faults/process-faults.ts';
import { type FaultKind, SimRandom, type World } from '../../../src/sim/index.ts';
import { seeds } from '../../support/seeds.ts';
import { formedWorld } from '../../support/world.ts';
import { on, policy, UNKNOWN } from './simulated-node.ts';

const KINDS: readonly FaultKind[] = [
  'kill',
  'power',
  'power-all',
  'power-at-write',
  'pause',
  'partition',
  'isolate-leader',
  'one-way',
  'bridge',
];
const RETRY = 'InternalServerError';
const STEPS = 200;
const STEP_MS = 200;

/** The state of a secret, as far as the responses to the commands show it. */
interface Secret {
  readonly name: string;
  readonly credentials: Credentials;
  /** A command that ends the secret was sent, whatever came of it. */
  mayHaveEnded: boolean;
  /** The nodes that have confirmed its end. Undefined while no such command is known to be done. */
  endedOn?: readonly string[];
}

/** Changes keys and uses them through any node. Answers are not awaited, since their nodes may crash. */
class KeyUsers {
  readonly secrets: Secret[] = [];
  readonly wrong: string[] = [];
  readonly seen = new Set<string>();
  readonly #world: World;
  readonly #random: SimRandom;
  readonly #nodes = new Map<unknown, ReturnType<typeof on>>();
  /** The keys for which no command is in flight or undecided. */
  readonly #idle: string[] = [];
  #created = 0;

  constructor(world: World, random: SimRandom) {
    this.#world = world;
    this.#random = random;
  }

  step(): void {
    const up = this.#world.machines.filter(isUp).map(({ name }) => name);
    if (up.length > 0 && this.#random.once(2)) void this.#change(this.#random.pick(up));
    if (this.secrets.length === 0) return;
    for (const via of up) void this.#use(via, this.#random.pick(this.secrets.slice(-6)));
  }

  node(name: string): ReturnType<typeof on> {
    const { process } = this.#world.machine(name);
    const found = this.#nodes.get(process) ?? on(this.#world, name);
    this.#nodes.set(process, found);
    return found;
  }

  #request(): KeyRequest & { readonly name: string } {
    const name = this.#idle.pop();
    if (name === undefined) return { kind: 'create', name: `key${this.#created++}`, policy };
    if (this.#random.once(2)) return { kind: 'revoke', name };
    return { kind: 'rotate', name, graceSeconds: this.#random.pick([0, 3_600]) };
  }

  async #change(via: string): Promise<void> {
    const request = this.#request();
    const { kind, name } = request;
    const ends = kind === 'revoke' || (kind === 'rotate' && request.graceSeconds === 0);
    const ending = ends ? this.secrets.filter((one) => one.name === name) : [];
    for (const secret of ending) secret.mayHaveEnded = true;
    const { outcome, credentials, unreached = [] } = await this.node(via).keys.run(request);
    if (outcome !== 'done') return;
    this.seen.add(kind);
    const confirmed = this.#world.machines
      .map((one) => one.name)
      .filter((one) => !unreached.includes(one));
    for (const secret of ending) secret.endedOn = [...(secret.endedOn ?? []), ...confirmed];
    if (!credentials) return;
    this.secrets.push({ name, credentials, mayHaveEnded: false });
    this.#idle.push(name);
  }

  async #use(via: string, secret: Secret): Promise<void> {
    const { name, credentials } = secret;
    const mustRefuse = secret.endedOn?.includes(via);
    const verdict = await this.node(via).identify(credentials);
    const allowed = [RETRY, !mustRefuse && name, secret.mayHaveEnded && UNKNOWN];
    this.seen.add(verdict === name ? 'served' : verdict);
    if (!allowed.includes(verdict))
      this.wrong.push(`at ${this.#world.time.now} ms, ${via} says ${verdict} to ${name}`);
  }
}

function startFaults(world: World, random: SimRandom): Faults {
  // With slow disks, a node knows of a change before it has stored it.
  for (const machine of world.machines) machine.diskLatencyMs = [1, random.pick([2, 30])];
  const operator = new Operator(world, random, {
    newMachines: 0,
    replaceAfterMs: 0,
  });
  return new Faults(world, random, KINDS, operator);
}

test.each(seeds(2))(
  '[A7] under faults, a confirmed revocation holds and a valid key is never unknown: seed %d',
  async (seed) => {
    const world = await formedWorld(seed, { nodes: seed % 2 === 1 ? 3 : 6 });
    await world.until(() => world.map?.level === NEWEST_LEVEL);
    const users = new KeyUsers(world, new SimRandom(seed, 'keys'));
    const faults = startFaults(world, new SimRandom(seed, 'faults'));
    const hasSeenAll = () =>
      ['create', 'rotate', 'revoke', 'served', UNKNOWN, RETRY].every((one) => users.seen.has(one));
    for (let step = 0; step < STEPS || !hasSeenAll(); step++) {
      expect(step, `only ${[...users.seen]} occurred`).toBeLessThan(10 * STEPS);
      users.step();
      await world.run(STEP_MS);
    }
    faults.heal();
    await world.run(15_000);
    expect(users.wrong).toEqual([]);

    const decided = users.secrets.filter(({ mayHaveEnded, endedOn }) => endedOn || !mayHaveEnded);
    const expected = decided.map(({ name, endedOn }) => (endedOn ? UNKNOWN : name));
    for (const { name } of world.machines) {
      const verdicts = decided.map(({ credentials }) => users.node(name).identify(credentials));
      expect(await world.settle(Promise.all(verdicts)), name).toEqual(expected);
    }
    expect(world.failures).toEqual([]);
  },
);
