import { type ClusterMap, REPLICAS } from '../../../state/controller/index.ts';
import type { Progress } from '../../wire/index.ts';
import { abortNode } from '../abort-node.ts';
import type { OpenedDirectory } from '../opening.ts';
import type { NodeOptions } from '../options.ts';
import { recordOf } from '../own-record.ts';
import type { ClusterRecord } from '../records/identity.ts';
import { persistCluster } from '../records/roster.ts';
import { optionMistakes } from '../report/option-mistakes.ts';
import { BOOLEAN, json } from '../rpc/codecs.ts';
import type { PeerService, Rpc } from '../rpc/rpc.ts';
import { connectedClock } from '../time/wall-time.ts';
import { ClusterDiscovery, listToForm, needsDiscovery } from './cluster-discovery.ts';
import { Formation } from './formation.ts';
import { Levels, PREPARE_LEVEL } from './levels.ts';
import { Membership, type MembershipOptions } from './membership.ts';
import { Placer } from './placer.ts';
import { Replacer, type ReplacerOptions } from './replacer.ts';

/** The response is ignored, because a peer gets the record again as long as it lacks it. */
const FORM: PeerService<ClusterRecord, boolean> = {
  number: 4,
  route: 'direct',
  timeoutMs: 5_000,
  request: json(),
  response: BOOLEAN,
};

interface Others
  extends Pick<MembershipOptions, 'peers' | 'replicas' | 'askController'>,
    Pick<ReplacerOptions, 'groupStatus'> {
  readonly rpc: Rpc;
  readonly map: () => ClusterMap;
  readonly progress: () => Progress;
  readonly onFormed: (record: ClusterRecord) => void;
}

export type Members = ReturnType<typeof assembleMembers>;

/** Assembles the parts that make this node a member of its cluster. They respond to other nodes from the start. */
export function assembleMembers(
  node: NodeOptions,
  { cluster, rollbacks, log }: OpenedDirectory,
  { rpc, peers, replicas, askController, map, progress, onFormed, groupStatus }: Others,
) {
  const self = recordOf(node);
  const levels = new Levels(node, cluster?.clusterId, (checkPeer) => peers.dropRefused(checkPeer));
  const placer = new Placer({ node, replicas, peers, isHeard: (name) => rpc.isHeard(name) });
  const replacer = new Replacer({ node, rpc, peers, replicas, placer, groupStatus });
  const list = cluster ? [] : listToForm(node, self.name);
  const join = (): void => void membership.join().catch((error) => abortNode(node, error));
  const others = list.filter(({ name }) => name !== self.name);
  const listed = list.length > 0 ? others : undefined;
  const responds = (name: string) => rpc.responds(name);
  const formation = new Formation(
    {
      self,
      list,
      newcomer: needsDiscovery(node)
        ? new ClusterDiscovery({ node, listed, peers, responds, join })
        : undefined,
      onClaim: (hello, claim) => replacer.onClaim(hello, claim),
      groups: node.initialGroups,
      replicas: node.initialReplicas === REPLICAS ? undefined : node.initialReplicas,
      levels: levels.supported,
      progress,
      witnessed: () => rollbacks.nextWitnessed(),
      random: node.random,
      roster: () => replicas.roster,
      persist: async (record) => {
        await levels.recordFloor(node.clock);
        await persistCluster(node.disk, replicas.roster, record);
      },
      onFormed,
      fatal: (error) => abortNode(node, error),
      send: (name, record) => void rpc.ask(name, FORM, record),
      lacksRecord: (name) => peers.lacksCluster(name),
      notice: node.notice,
      refuse: node.refuse,
    },
    cluster,
  );
  const membership = new Membership({ node, self, peers, askController, formation, replicas, log });
  rpc.serve(FORM, (record) => formation.onRecord(record));
  // If the disk has no free space, the peer asks again.
  rpc.serve(PREPARE_LEVEL, (level) => levels.prepare(level).catch(() => false));
  return {
    levels,
    formation,
    mistakes: () => optionMistakes(node, formation.record, replicas.roster),
    clusterClock: connectedClock(rpc, peers, node.clock, map),
    membership,
    placer,
    /** Begins to form or join a cluster. Must be called once for an empty node. */
    enter: () => {
      if (list.length === 0) return join();
      peers.follow(list);
      formation.begin();
    },
  };
}
