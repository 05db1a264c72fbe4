import type { ClusterStatus } from '../../cluster/node/index.ts';
import { drainObstacle, groupsByNode } from '../../cluster/node/portable.ts';
import {
  countHosts,
  type NodeName,
  nodesNamed,
  REPLICAS,
  type ReplicationFactor,
} from '../../state/controller/index.ts';
import type { AdminClient } from '../client/admin-client.ts';
import { type ConnectionFlags, command } from '../client/connection-flags.ts';
import { fail } from '../output/fail.ts';
import { hostColumn } from '../output/host-column.ts';
import { print, printJson, printPage, styled } from '../output/print.ts';
import { pluralized, progressText, resizingText } from '../output/progress.ts';
import { table } from '../output/table.ts';

const POLL_MS = 1_000;
const POLLS_FOR_MAP = 5;

/** A line of `flotilla nodes list`, or an element of its output with `--json`. */
type ListedNode = ClusterStatus['nodes'][number] & {
  /** The replicas that the controller wants on the node or that are still to be deleted, including one of the controller. */
  readonly replicas: number;
  /** The number of groups that it leads. */
  readonly leads: number;
};

/** `flotilla nodes list` */
export async function listNodes({ admin, json }: ConnectionFlags): Promise<void> {
  const nodes = nodesOf(await admin.status({ limit: 0 }));
  if (json) printJson(nodes);
  else printPage(render(nodes));
}

/** `flotilla nodes drain` */
export async function drainNode(
  node: NodeName,
  { admin, wait }: ConnectionFlags & { readonly wait?: true },
): Promise<void> {
  const done = `node ${node} is being emptied: flotilla nodes list shows the replicas that it still has`;
  await command(admin, { kind: 'drain-node', node }, done);
  // A key that may change the cluster need not be allowed to read its status.
  const status = await admin.tryStatus();
  if (typeof status !== 'string') {
    const own = nodesNamed(nodesOf(status), node).map(({ name }) => name);
    const obstacle = drainObstacle(status, own);
    if (obstacle !== undefined) print(`the drain waits, so do not stop ${node}: ${obstacle}`);
  }
  if (wait) await followDrain(node, admin);
}

/** Prints what is left until the node, or all nodes of the host, are empty. */
async function followDrain(name: NodeName, admin: AdminClient): Promise<void> {
  let shown = '';
  for (let polls = 0; ; polls++) {
    const status = await admin.status({ limit: 0 });
    const named = nodesNamed(nodesOf(status), name);
    const left = named.filter(({ replicas }) => replicas > 0);
    if (left.length === 0) break;
    // The node that is asked may not have the new map at once.
    if (left.some(({ state }) => state === 'up') && polls >= POLLS_FOR_MAP)
      fail(`node ${name} is not being drained any more`);
    const lines = left.map(({ name: node, drain, replicas }) => {
      const text = drain ? progressText(drain) : `${replicas} replicas left`;
      return named.length > 1 ? `${node}: ${text}` : text;
    });
    const line = lines.join('\n');
    if (line !== shown) print(...lines);
    shown = line;
    await new Promise((resolve) => setTimeout(resolve, POLL_MS));
  }
  print(`node ${name} is empty and can be removed`);
}

/** `flotilla nodes limit`. The limit is in MiB a second. */
export async function limitNodes(
  limit: number | 'none',
  { admin }: ConnectionFlags,
): Promise<void> {
  const bytesPerSecond = limit === 'none' ? null : limit * 1024 * 1024;
  const done =
    limit === 'none'
      ? 'background work uses the capacity that requests leave free'
      : `background work is limited to ${limit} MiB/s on each node`;
  await command(admin, { kind: 'limit-background', bytesPerSecond }, done);
}

/** `flotilla nodes prefer` */
export async function preferZone(name: string, { admin }: ConnectionFlags): Promise<void> {
  const zone = name === 'none' ? null : name;
  const done =
    zone === null ? 'leaders are spread over all nodes' : `leaders move to the zone ${zone}`;
  await command(admin, { kind: 'prefer-zone', zone }, done);
}

/** `flotilla nodes replicas` */
export async function replicasOfNodes(
  wanted: ReplicationFactor | undefined,
  { admin, json }: ConnectionFlags,
): Promise<void> {
  const status = await admin.status({ limit: 0 });
  if (status.configNumber === 0) fail('the node has no map of a cluster yet');
  const hosts = countHosts(status.nodes.filter(({ drain }) => !drain));
  const replicas = wanted ?? status.replicas ?? REPLICAS;
  const shortage =
    hosts < replicas ? `; with only ${pluralized(hosts, 'host')}, each group has ${hosts}` : '';
  if (wanted === undefined) {
    const { resizing } = status;
    const lines = [
      `${replicas} replicas${shortage}`,
      ...(resizing ? [resizingText(resizing)] : []),
    ];
    if (json) printJson({ replicas, hosts, resizing });
    else print(...lines);
    return;
  }
  const done = `groups change to ${replicas} replicas${shortage}: flotilla status shows the progress`;
  await command(
    admin,
    { kind: 'set-replicas', replicas },
    json ? JSON.stringify({ replicas, hosts }) : done,
  );
}

/** `flotilla nodes undrain` */
export async function undrainNode(node: NodeName, { admin }: ConnectionFlags): Promise<void> {
  const done = `node ${node} keeps what it still has, and gets its share again`;
  await command(admin, { kind: 'undrain-node', node }, done);
}

/** `flotilla nodes remove` */
export async function removeNode(node: NodeName, { admin }: ConnectionFlags): Promise<void> {
  await command(admin, { kind: 'remove-node', node }, `node ${node} is removed`);
}

/** `flotilla nodes forget` */
export async function forgetNodes(
  nodes: readonly NodeName[],
  {
    admin,
    loseData = false,
    loseGroups,
  }: ConnectionFlags & { readonly loseData?: boolean; readonly loseGroups?: true },
): Promise<void> {
  const done = `the cluster goes on without ${nodes.join(', ')}, and without what only they had`;
  await command(
    admin,
    { kind: 'forget-nodes', nodes, loseData, ...(loseGroups && { loseGroups }) },
    done,
  );
}

function nodesOf({ nodes, groups }: ClusterStatus): ListedNode[] {
  const held = groupsByNode(groups);
  return nodes.map((node) => {
    const own = held.get(node.name) ?? [];
    const leads = own.filter(({ leader }) => leader === node.name).length;
    return { ...node, replicas: own.filter(({ lag }) => node.name in lag).length, leads };
  });
}

function render(nodes: readonly ListedNode[]): string {
  const hosts = hostColumn(nodes);
  return table(
    ['node', ...hosts.head, 'state', 'http', 'peer', 'zone', 'replicas', 'leads'],
    nodes.map(({ name, host, state, http, peer, zone, replicas, leads }) => [
      name,
      ...hosts.cellsOf({ name, host }),
      styled(state === 'up' ? 'green' : 'red', state),
      http,
      peer,
      zone,
      `${replicas}`,
      `${leads}`,
    ]),
  );
}
