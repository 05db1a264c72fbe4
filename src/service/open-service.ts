import { budgetsOf } from '../budgets/index.ts';
import type { Engine } from '../engine/index.ts';
import { type JobOptions, startJobs } from '../jobs/index.ts';
import { type HostVitals, Monitor } from '../monitor/index.ts';
import { Node, type NodeStartOptions, openIdentity } from '../node/index.ts';
import { ClusterClient, ControllerClient, Router } from '../router/index.ts';
import { Administration } from './administration.ts';

export interface ServicePorts
  extends Pick<NodeStartOptions, 'clock' | 'random' | 'network' | 'disk' | 'buggify'> {
  /** Called after the data directory was checked, because opening an engine changes files. */
  readonly openEngine: () => Promise<Engine>;
  readonly host?: () => HostVitals;
}

export interface ServiceOptions
  extends Omit<NodeStartOptions, 'identity' | 'engine' | 'monitor' | keyof ServicePorts>,
    JobOptions {
  /** The name of the node. */
  readonly name: string;
}

export interface Service {
  readonly node: Node;
  readonly client: ClusterClient;
  readonly router: Router;
  readonly administration: Administration;
}

/**
 * Puts a node together and starts it. Rejects with `StartError` if the options or the data
 * directory do not fit. In that case the engine may already be open.
 */
export async function openService(
  { openEngine, host, ...ports }: ServicePorts,
  { name, ...options }: ServiceOptions,
): Promise<Service> {
  const { clock, random, disk, buggify } = ports;
  const identity = await openIdentity(disk, random, name, options.maxLevel);
  const engine = await openEngine();
  const monitor = new Monitor(clock, host);
  const node = await Node.start({ ...options, ...ports, identity, engine, monitor });
  const client = new ClusterClient(node, clock, random, buggify, {
    backoffBytes: budgetsOf(options.memoryLimit).backoff,
    refusals: monitor.refusals,
  });
  const controller = new ControllerClient(client);
  startJobs(node, client, options);
  return {
    node,
    client,
    router: new Router(client, monitor.hotKeys),
    administration: new Administration(node, controller, random),
  };
}
