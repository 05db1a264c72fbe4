import { DEFAULT_ARN_SCOPE } from '../../../api/policy/index.ts';
import { portIn } from '../../../base/addresses/index.ts';
import type { NodeRecord } from '../../../state/controller/index.ts';
import type { ListedNode, NodeList } from '../../../tools/client/index.ts';
import { errorReply, jsonReply, textReply } from '../replies.ts';
import type { HttpReply, HttpRequest } from '../request.ts';
import type { Discovery, Service } from '../service.ts';
import { CallerAddresses } from './caller-addresses.ts';
import { peerOf } from './regions.ts';

const NOT_HERE = errorReply('UnknownOperationException', 'Ask on the port of the API', 404);
const NO_CLUSTER = textReply(503, 'not ready: the node has not joined a cluster');
const NOT_PUBLIC = errorReply(
  'AccessDeniedException',
  'With --auth, this path needs --public-localnodes',
  403,
);

/** `GET /_flotilla/nodes`. Clients also use it as a probe, so it must never wait. */
export function listNodes(request: HttpRequest, service: Service): HttpReply {
  const { discovery, regions, arnScope = DEFAULT_ARN_SCOPE } = service;
  if (!discovery) return NOT_HERE;
  const { map, record } = discovery.node;
  if (map.number === 0) return NO_CLUSTER;
  // A request that is forwarded is executed by another cluster, for which this list does not speak.
  const isForwarded = regions !== undefined && peerOf(request, regions) !== undefined;
  const addresses = new CallerAddresses(request, record);
  // A node that the caller may not reach stays in the list, since clients also learn from it which of their seeds are ready.
  const addressOf = (member: NodeRecord) =>
    addresses.addressOf(member.http, member) ?? addresses.asked;
  return jsonReply(200, {
    cluster: map.clusterId,
    region: arnScope.region,
    account: arnScope.account,
    level: map.level,
    node: record.host ?? record.name,
    processName: record.name,
    hedgeWrites: !isForwarded,
    waitsForIndexes: discovery.waitsForIndexes || undefined,
    nodes: machinesOf(discovery, service, addressOf),
    processes: processesOf(discovery, service, addresses),
    ...processIdsOf(discovery),
    // The tests of a local cluster move its clock, which would make their retries expire.
    time: service.tests ? undefined : discovery.node.clusterClock.remembered,
  } satisfies NodeList);
}

/** By these, clients tell the nodes of this cluster from those that run on a copy of its data directories (FO2). */
function processIdsOf({ node }: Discovery): Pick<NodeList, 'process' | 'peers'> {
  const others = node.map.nodes.filter(({ name }) => name !== node.record.name);
  return {
    process: node.processOf(node.record.name),
    peers: others.flatMap(({ name }) => node.processOf(name) ?? []),
  };
}

/** `GET /localnodes`, for ScyllaDB's client libraries. They add one port to all hosts, so nodes with another port are left out. */
export function localNodes(request: HttpRequest, service: Service): HttpReply {
  const { discovery, arnScope = DEFAULT_ARN_SCOPE } = service;
  if (!discovery) return NOT_HERE;
  if (!discovery.isPublic) return NOT_PUBLIC;
  const { record } = discovery.node;
  const parameters = new URLSearchParams(request.query);
  const matches = (name: string, value: string) => (parameters.get(name) || value) === value;
  const addresses = new CallerAddresses(request, record);
  const port = portIn(addresses.addressOf(record.http, record) ?? record.http);
  const hosts = machinesOf(discovery, service, (member) => addresses.addressOf(member.http, member))
    .filter(({ ready, address }) => ready && portIn(address) === port)
    .filter(({ zone }) => matches('dc', arnScope.region) && matches('rack', zone))
    .map(({ address }) => addresses.bareHostOf(address));
  return jsonReply(200, hosts);
}

/** The processes of a machine share its port, so that clients see them as one node. One without an address is left out. */
function machinesOf(
  { node }: Discovery,
  { health }: Service,
  addressOf: (member: NodeRecord) => string | undefined,
): ListedNode[] {
  const own = node.record.host ?? node.record.name;
  const isReady = health.obstacle() === undefined;
  return withReadiness(node, (isWell) => {
    const machines = new Map<string, ListedNode>();
    for (const member of node.map.nodes) {
      const name = member.host ?? member.name;
      const address = addressOf(member);
      // A drained process may be gone permanently while its machine keeps serving.
      if (address === undefined || (member.host !== undefined && member.draining)) continue;
      const ready =
        name === own ? isReady : isWell(member.name) && machines.get(name)?.ready !== false;
      machines.set(name, { name, address, zone: member.zone, ready });
    }
    return [...machines.values()];
  });
}

function processesOf(
  { node }: Discovery,
  { health }: Service,
  addresses: CallerAddresses,
): ListedNode[] | undefined {
  const own = node.record.name;
  const isReady = health.obstacle() === undefined;
  const processes = withReadiness(node, (isWell) =>
    node.map.nodes.flatMap((member) => {
      const { name, processHttp, zone } = member;
      const address = processHttp && addresses.addressOf(processHttp, member);
      if (address === undefined) return [];
      return { name, address, zone, ready: name === own ? isReady : isWell(name) };
    }),
  );
  return processes.length > 0 ? processes : undefined;
}

/** Nodes stay unfit for a while after any fault, and a minority must not get all the load meanwhile. Then all connected nodes count. */
function withReadiness(
  node: Discovery['node'],
  listBy: (isWell: (name: string) => boolean) => ListedNode[],
): ListedNode[] {
  const fit = listBy((name) => node.isFit(name));
  if (2 * fit.filter(({ ready }) => ready).length > fit.length) return fit;
  return listBy((name) => node.levelOf(name) !== undefined);
}
