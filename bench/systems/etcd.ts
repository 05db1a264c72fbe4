import type { ChildProcess } from 'node:child_process';
import { join } from 'node:path';
import { launch } from '../harness/processes.ts';
import type { Settings } from '../harness/settings.ts';
import { playRound, sampleOf } from '../harness/turns.ts';
import { type Load, WORKS } from '../harness/work.ts';
import { connectEach, Driver, type Route, type Session } from '../load/driver.ts';
import { Servers, type System, until } from './system.ts';

const NODES = [1, 2, 3];
const PEER = 100;
const QUOTA_BYTES = 8_000_000_000;
/** Clients share gRPC connections, and the best number depends on the machine. The first of these is the usual one. */
const CONNECTIONS = [12, 3, 24] as const;
/** How long each setting is tried. */
const TUNING_SECONDS = 0.8;

/** Starts three processes with the defaults of etcd, except for the quota. They use the ports firstPort + 1 to + 3 and + 101 to + 103. */
export async function startEtcd(settings: Settings, firstPort: number): Promise<System> {
  const url = (i: number, offset = 0) => `http://127.0.0.1:${firstPort + offset + i}`;
  const cluster = NODES.map((i) => `n${i}=${url(i, PEER)}`).join(',');
  const nodes = NODES.map((i) =>
    launch(`etcd n${i}`, 'etcd', [
      ...['--name', `n${i}`, '--data-dir', join(settings.directory, `${firstPort}-etcd-n${i}`)],
      ...['--listen-client-urls', url(i), '--advertise-client-urls', url(i)],
      ...['--listen-peer-urls', url(i, PEER), '--initial-advertise-peer-urls', url(i, PEER)],
      ...['--initial-cluster', cluster, '--initial-cluster-state', 'new'],
      ...['--quota-backend-bytes', String(QUOTA_BYTES), '--logger', 'zap', '--log-level', 'error'],
    ]),
  );
  for (const i of NODES) {
    await until(`etcd answers on ${url(i)}`, async () => {
      const { health } = (await (await fetch(`${url(i)}/health`)).json()) as { health: unknown };
      return health === 'true';
    });
  }
  return new Etcd(
    settings,
    NODES.map((i) => firstPort + i),
    nodes,
  );
}

function routeOf(ports: readonly number[], connections: number): Route {
  return { ports, flags: ['-connections', String(connections)] };
}

class Etcd extends Servers implements System {
  readonly #driver: Driver;
  readonly #ports: readonly number[];
  #route: Route;

  constructor(settings: Settings, ports: readonly number[], processes: readonly ChildProcess[]) {
    super('etcd', processes);
    this.#driver = new Driver('etcd', settings);
    this.#ports = ports;
    this.#route = routeOf(ports, CONNECTIONS[0]);
  }

  fill(): Promise<void> {
    return this.#driver.fill(this.#route);
  }

  /** Chooses between all members and the leader, and the number of connections. In an open loop, the lowest p50 wins. */
  async tune(load: Load, turnMs: number): Promise<string> {
    const { action, connections: clients, rate } = load;
    const counts = new Set(CONNECTIONS.map((count) => Math.min(count, clients)));
    const choices = [this.#ports, [await findLeader(this.#ports)]].flatMap((ports) =>
      [...counts].map((count) => ({ ports, count, route: routeOf(ports, count) })),
    );
    await using players = await connectEach(choices, ({ route }) =>
      this.#driver.connect(this, route, load),
    );
    const merits = (await playRound(players, { seconds: TUNING_SECONDS, turnMs }))
      .map(sampleOf)
      .map((sample) => (rate ? -Number(sample['p50 ms']) : Number(sample['a second'])));
    const best = choices[merits.indexOf(Math.max(...merits))];
    if (!best) throw new Error('no setting of etcd could be measured');
    this.#route = best.route;
    const where = best.ports.length > 1 ? 'all members' : 'the leader';
    return `${WORKS[action].name} of ${clients} clients go over ${best.count} connections to ${where}`;
  }

  connect(load: Load): Promise<Session> {
    return this.#driver.connect(this, this.#route, load);
  }
}

/** The port of the member that leads. */
async function findLeader(ports: readonly number[]): Promise<number> {
  for (const port of ports) {
    const url = `http://127.0.0.1:${port}/v3/maintenance/status`;
    const answer = await fetch(url, { method: 'POST', body: '{}' });
    const status = (await answer.json()) as MemberStatus;
    if (status.leader === status.header.member_id) return port;
  }
  throw new Error('no etcd node leads');
}

interface MemberStatus {
  readonly header: { readonly member_id: string };
  readonly leader: string;
}
