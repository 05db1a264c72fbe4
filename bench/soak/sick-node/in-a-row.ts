import { SimRandom } from '../../../src/sim/random.ts';
import { sleep } from '../../harness/proc.ts';
import type { Run } from '../../harness/run.ts';
import { until } from '../../systems/system.ts';
import { progress } from '../stage.ts';
import type { Heal, Host } from './hosts.ts';
import type { Options } from './options.ts';
import { call, KEYS, keyOf, startFlotilla, TableName, urlOf } from './subjects.ts';

const CLIENTS = 10;
const CLIENT_TIMEOUT_MS = 3_000;
const RUN_MS = 120_000;
const FAULT_MS = [1_000, 3_000] as const;
const APART_MS = 2_000;
const RECOVERY_MS_MAX = 2_000;

/** Transactions that append to a few lists. */
class Appends {
  longestGapMs = 0;
  readonly #random = new SimRandom(process.pid, 'appends');
  readonly #acknowledged: string[] = [];
  #count = 0;
  #succeededAt = performance.now();

  async send(host: Host): Promise<boolean> {
    const value = `${++this.#count}`;
    const keys = [
      ...new Set(Array.from({ length: 1 + this.#random.below(3) }, () => this.#random.below(KEYS))),
    ];
    const UpdateExpression = 'SET l = list_append(if_not_exists(l, :none), :one)';
    const ExpressionAttributeValues = { ':none': { L: [] }, ':one': { L: [{ N: value }] } };
    const TransactItems = keys.map((i) => ({
      Update: { TableName, Key: keyOf('list', i), UpdateExpression, ExpressionAttributeValues },
    }));
    if (
      !(await call(host, 'TransactWriteItems', { TransactItems }, CLIENT_TIMEOUT_MS).catch(
        () => false,
      ))
    )
      return false;
    this.#acknowledged.push(...keys.map((i) => `${i} ${value}`));
    this.longestGapMs = Math.max(this.longestGapMs, performance.now() - this.#succeededAt);
    this.#succeededAt = performance.now();
    return true;
  }

  /** The number of appends that are lost or there twice. */
  async wrong(via: Host): Promise<number> {
    const found: string[] = [];
    for (let i = 0; i < KEYS; i++) {
      const read = { TableName, Key: keyOf('list', i), ConsistentRead: true };
      const { Item } = await call<{ Item: { l: { L: { N: string }[] } } }>(via, 'GetItem', read);
      for (const { N } of Item.l.L) found.push(`${i} ${N}`);
    }
    const distinct = new Set(found);
    progress(`${found.length} appends`);
    return (
      found.length - distinct.size + this.#acknowledged.filter((one) => !distinct.has(one)).length
    );
  }
}

/** Faults follow each other under contended transactions. A node belongs to the majority from when it answers on its port. */
export async function inARow(
  hosts: readonly Host[],
  { options: { tree }, checks, targets }: Run<Options>,
): Promise<void> {
  await startFlotilla(hosts, tree);
  const appends = new Appends();
  const random = new SimRandom(process.pid, 'faults');
  let isOver = false;
  const clients = Array.from({ length: CLIENTS }, async (_, first) => {
    for (let turn = first; !isOver; ) {
      if (await appends.send(hosts[turn % hosts.length] as Host)) continue;
      turn++;
      await sleep(20);
    }
  });
  const recoveryMs = async (majority: readonly Host[]) => {
    for (const host of majority)
      await until('it listens', async () => (await fetch(`${urlOf(host)}/livez`)).ok);
    const from = performance.now();
    await Promise.all(
      majority.map((host) => until('a transaction succeeds', () => appends.send(host))),
    );
    return performance.now() - from;
  };
  const ofOne = (begin: (host: Host) => Heal | Promise<Heal>) => async () => {
    const sick = random.pick(hosts);
    const heal = await begin(sick);
    const [ms] = await Promise.all([
      recoveryMs(hosts.filter((host) => host !== sick)),
      sleep(random.between(...FAULT_MS)),
    ]);
    await heal();
    return ms;
  };
  const faults = Object.entries({
    kill: ofOne((host) => host.kill().then(() => () => host.start())),
    freeze: ofOne((host) => host.freeze()),
    cut: ofOne((host) => host.drop(100)),
    'kill of all': async () => {
      await Promise.all(hosts.map((host) => host.kill()));
      for (const host of hosts) host.start();
      return recoveryMs(hosts);
    },
  });
  let worstMs = 0;
  for (const end = performance.now() + RUN_MS; performance.now() < end; ) {
    await sleep(APART_MS);
    const [name, play] = random.pick(faults);
    const ms = await play();
    progress(`${name}: ${ms.toFixed(0)} ms`);
    worstMs = Math.max(worstMs, ms);
  }
  await recoveryMs(hosts);
  isOver = true;
  await Promise.all(clients);
  console.log(
    `in-a-row: no success for ${appends.longestGapMs.toFixed(0)} ms at most, restarts included`,
  );
  targets.atMost(
    'in-a-row: from a majority to a transaction at each node',
    worstMs,
    RECOVERY_MS_MAX,
    'ms',
  );
  checks.equal(
    'in-a-row: appends that are lost or there twice',
    await appends.wrong(hosts[0] as Host),
    0,
  );
}
