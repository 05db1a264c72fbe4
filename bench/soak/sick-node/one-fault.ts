import { sleep } from '../../harness/proc.ts';
import type { Run } from '../../harness/run.ts';
import { Paced } from '../../load/paced.ts';
import { progress } from '../stage.ts';
import {
  type Application,
  behindProxy,
  direct,
  warmUp,
  watchStaleness,
  withClient,
} from './applications.ts';
import { FOR_GOOD, type Heal, type Host } from './hosts.ts';
import type { Options } from './options.ts';
import { callEtcd, startEtcd, startFlotilla } from './subjects.ts';

const WARM_UP_MS = 500;
export const USUAL_MS = 2_000;
/** A slow node must have lost its groups after this long. */
const SETTLED_MS = 5_000;
const FLAP = { times: 3, downMs: 1_500, upMs: 3_000 };
/** A wait of this length counts as a pause. */
const PAUSE_MS = 250;

interface Fault {
  readonly begin: (host: Host) => Promise<Heal> | Heal;
  readonly lastsMs: number;
  /** The longest wait at the healthy nodes in milliseconds, or what else is judged. */
  readonly limit: number | 'p99' | 'pauses' | 'staleness';
}

export const FAULTS: Readonly<Record<string, Fault>> = {
  killed: { begin: (host) => host.kill().then(() => FOR_GOOD), lastsMs: 2_500, limit: 300 },
  'cut-off': { begin: (host) => host.drop(100), lastsMs: 4_000, limit: 800 },
  'one-way': { begin: (host) => host.drop(100, true), lastsMs: 4_000, limit: 800 },
  frozen: { begin: (host) => host.freeze(), lastsMs: 4_000, limit: 800 },
  delay: { begin: (host) => host.delay(200), lastsMs: 9_000, limit: 'p99' },
  loss: { begin: (host) => host.drop(20), lastsMs: 9_000, limit: 'p99' },
  starved: { begin: (host) => host.starve(0.1), lastsMs: 9_000, limit: 'p99' },
  flapping: { begin: flap, lastsMs: 0, limit: 'pauses' },
  disk: { begin: (host) => host.hangDisk(), lastsMs: 5_000, limit: 'staleness' },
};

async function flap(host: Host): Promise<Heal> {
  for (let i = 0; i < FLAP.times; i++) {
    if (i > 0) await sleep(FLAP.upMs);
    const heal = await host.drop(100);
    await sleep(FLAP.downMs);
    await heal();
  }
  return FOR_GOOD;
}

type Figures = Readonly<Record<string, number>>;

/** How an application reaches the cluster. */
interface Route {
  readonly start: (hosts: readonly Host[], sick: Host, directory: string) => Promise<Application>;
  /** The longest wait in milliseconds. Without it, the limit of the fault applies. */
  readonly limit?: number;
}

export const ROUTES: Readonly<Record<'direct' | 'client' | 'haproxy', Route>> = {
  direct: { start: async (hosts, sick) => direct(hosts.filter((host) => host !== sick)) },
  client: { start: (_, sick) => withClient(sick), limit: 1_000 },
  haproxy: { start: (hosts, _, directory) => behindProxy(hosts, directory), limit: 5_000 },
};

/** Plays a fault several times for each route, always on a new cluster, and judges the worst figures. */
export async function oneFault(
  name: string,
  fault: Fault,
  hosts: readonly Host[],
  run: Run<Options>,
): Promise<void> {
  const { via: routes, times } = run.options;
  const worsts: Figures[][] = [];
  for (const via of routes) {
    const title = `${name}, ${via}`;
    const worst = await worstOf(title, hosts, times, (sick) =>
      via === 'etcd' ? onEtcd(fault, hosts) : onFlotilla(fault, ROUTES[via], hosts, sick, run),
    );
    worsts.push([worst]);
    if (via === 'etcd') continue;
    const judge = (what: string, most: number, unit = 'ms', verdicts = run.targets) =>
      verdicts.atMost(`${title}: ${what}`, worst[what] ?? Number.NaN, most, unit);
    const limit = ROUTES[via].limit ?? fault.limit;
    if (limit === 'p99') judge('p99 above twice the usual', 30);
    else if (limit === 'pauses') judge('pauses', 1, '');
    else if (limit === 'staleness') judge('oldest read', 2_000, 'ms', run.checks);
    else judge('longest wait', limit);
    for (const what of ['failed', 'miscounted']) judge(what, 0, '', run.checks);
  }
  run.record(
    name,
    routes.map((via) => ({ name: via })),
    worsts,
  );
}

async function worstOf(
  title: string,
  hosts: readonly Host[],
  times: number,
  play: (sick: Host) => Promise<Figures>,
): Promise<Figures> {
  const worst: Record<string, number> = {};
  for (let run = 0; run < times; run++) {
    const figures = Object.entries(await play(hosts[run % hosts.length] as Host));
    await Promise.all(hosts.map((host) => host.kill()));
    const shown = figures.map(([what, value]) => `${what} ${value.toFixed(0)}`);
    progress(`${title}, run ${run + 1}: ${shown.join(', ')}`);
    for (const [what, value] of figures) worst[what] = Math.max(value, worst[what] ?? value);
  }
  return worst;
}

async function onFlotilla(
  fault: Fault,
  route: Route,
  hosts: readonly Host[],
  sick: Host,
  { options: { tree }, directory }: Run<Options>,
): Promise<Figures> {
  const hasDisk = fault.limit === 'staleness';
  await startFlotilla(hosts, tree, undefined, hasDisk);
  await warmUp(hosts);
  const healthy = hosts.find((host) => host !== sick) as Host;
  const application = await route.start(hosts, sick, directory);
  const { load } = application;
  const oldestRead = hasDisk && !route.limit ? watchStaleness(healthy, sick) : undefined;
  const beganAt = await suffer(fault, sick, () => Promise.all([load.stop(), oldestRead?.()]));
  // Attempts that have waited at the sick node get their chance to count twice.
  if (route.limit) await sleep(1_000);
  if (load.errors.length > 0) progress(`${load.errors[0]}`);
  return {
    ...figuresOf(fault, load, beganAt),
    ...(oldestRead && { 'oldest read': await oldestRead() }),
    failed: load.errors.length,
    miscounted: await application.miscount(healthy),
  };
}

/** The fault hits the leader, since each node of Flotilla leads some groups. */
async function onEtcd(fault: Fault, hosts: readonly Host[]): Promise<Figures> {
  const sick = await startEtcd(hosts, fault.limit === 'staleness');
  const healthy = hosts.filter((host) => host !== sick);
  const load = new Paced((i) => callEtcd(healthy[(i >> 1) % 2] as Host, i % 2 === 0, i >> 2));
  const beganAt = await suffer(fault, sick, () => Promise.race([load.stop(), sleep(SETTLED_MS)]));
  await load.stop();
  return figuresOf(fault, load, beganAt);
}

/** The fault lasts until `drain` has resolved. Resolves with the time at which it began. */
async function suffer(
  { begin, lastsMs }: Fault,
  sick: Host,
  drain: () => Promise<unknown>,
): Promise<number> {
  await sleep(WARM_UP_MS + USUAL_MS);
  const beganAt = performance.now();
  const heal = await begin(sick);
  await sleep(lastsMs);
  await drain();
  await heal();
  return beganAt;
}

function figuresOf({ limit }: Fault, load: Paced, beganAt: number): Figures {
  const usualMs = load.waitMs(0.99, beganAt - USUAL_MS, beganAt - PAUSE_MS);
  const common = { 'usual p99': usualMs, 'longest wait': load.waitMs(1, beganAt - PAUSE_MS) };
  if (limit === 'p99') {
    const lastingMs = load.waitMs(0.99, beganAt + SETTLED_MS);
    return {
      ...common,
      'p99 after 5 s': lastingMs,
      'p99 above twice the usual': lastingMs - 2 * usualMs,
    };
  }
  if (limit !== 'pauses') return common;
  const periodMs = FLAP.downMs + FLAP.upMs;
  const starts = Array.from({ length: FLAP.times }, (_, i) => beganAt + i * periodMs);
  return {
    ...common,
    pauses: starts.filter((at) => load.waitMs(1, at, at + periodMs) > PAUSE_MS).length,
  };
}
