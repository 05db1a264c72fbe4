import type { ChildProcess } from 'node:child_process';
import { join } from 'node:path';
import { launch } from '../harness/processes.ts';
import type { Settings } from '../harness/settings.ts';
import { type Action, type Load, WORKS } from '../harness/work.ts';
import { Driver, type Route } from '../load/driver.ts';
import { type Figures, rate } from '../load/figures.ts';
import { Servers, type System, until } from './system.ts';

const NODES = [1, 2, 3];
const PEER = 100;
const QUOTA_BYTES = 8_000_000_000;
/** Clients share gRPC connections, and the best number depends on the machine. The first of these is the usual one. */
const CONNECTIONS = [12, 3, 24] as const;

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

  /** Chooses between all members and the leader, and then the number of connections. In an open loop, the lowest p50 wins. */
  async tune(
    { action, connections: clients, rate: offered }: Load,
    seconds: number,
  ): Promise<string> {
    const [usual = 1, ...others] = new Set(CONNECTIONS.map((count) => Math.min(count, clients)));
    let best = { ports: this.#ports, connections: usual, score: -Infinity };
    const attempt = async (ports: readonly number[], connections: number) => {
      const figures = await this.#driver.load(
        routeOf(ports, connections),
        action,
        clients,
        seconds,
        offered,
      );
      const score = offered ? -figures.p50 : rate(figures);
      if (score > best.score) best = { ports, connections, score };
    };
    await attempt(this.#ports, usual);
    await attempt([await findLeader(this.#ports)], usual);
    for (const connections of others) await attempt(best.ports, connections);
    this.#route = routeOf(best.ports, best.connections);
    const where = best.ports.length > 1 ? 'all members' : 'the leader';
    return `${WORKS[action].name} of ${clients} clients go over ${best.connections} connections to ${where}`;
  }

  load(action: Action, clients: number, seconds: number, offered?: number): Promise<Figures> {
    return this.#driver.load(this.#route, action, clients, seconds, offered);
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
