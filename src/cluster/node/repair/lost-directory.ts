import { wait } from '../../../base/ports/index.ts';
import type { Message } from '../../../raft/index.ts';
import type { GroupId, NodeName } from '../../../state/controller/index.ts';
import type { Replicas } from '../hosting/replicas.ts';
import type { NodeOptions } from '../options.ts';
import { FILE_CHECK_MS } from '../records/directory-guard.ts';
import type { ClusterStatus } from '../report/cluster-status.ts';
import { hasMajority, missingVoters } from '../report/voters.ts';

/** The others must hold the data in this many checks in a row. One command may have deleted their directories, too, and they have to notice it. */
const CONFIRMATIONS = 5;

/** These messages promise something about the disk, or begin an election that this node could not take part in. */
const PROMISES: ReadonlySet<Message['type']> = new Set([
  'append-response',
  'vote-request',
  'vote-response',
  'pre-vote-request',
  'pre-vote-response',
  'timeout-now',
]);

/** Whether a node without its directory must not send the message. It may still hand over its groups. */
export function mustNotSend({ type }: Message): boolean {
  return type !== 'timeout-now' && PROMISES.has(type);
}

/** Whether a node without its directory must ignore the message, which would only take the leader from a group that can still be read. */
export function mustIgnore({ type }: Message): boolean {
  return type !== 'append-response' && PROMISES.has(type);
}

/** Why the node refuses writes and is not ready. */
export function lossText(node: NodeName, loss: string): string {
  return `node ${node} has lost its data directory: ${loss}`;
}

export interface LostDirectoryOptions {
  readonly node: Pick<NodeOptions, 'clock' | 'monitor' | 'refuse' | 'initialCluster' | 'join'>;
  readonly self: NodeName;
  readonly replicas: Pick<Replicas, 'all' | 'broken'>;
  readonly status: () => Promise<ClusterStatus>;
  readonly isStopping: () => boolean;
  /** Called when other nodes hold all data. */
  readonly onRedundant: () => void;
}

/**
 * Keeps a node whose directory is lost running for as long as its open files may be the last copy of some data (L6). Its leaders serve reads
 * meanwhile, so that an operator can export the tables. When other nodes hold all data, it closes its replicas, and exits if that is safe.
 */
export async function runWithoutDirectory(
  options: LostDirectoryOptions,
  loss: string,
): Promise<void> {
  const { node, self, replicas, status, isStopping } = options;
  const { events } = node.monitor;
  const text = lossText(self, loss);
  events.record(
    'directory-lost',
    `${text}. It acknowledges no writes and casts no votes. Do not stop it before other nodes or an export have its data (docs/repair.md)`,
  );
  let cluster: ClusterStatus | undefined;
  for (let confirmed = 0; confirmed < CONFIRMATIONS; ) {
    await wait(node.clock, FILE_CHECK_MS);
    if (isStopping()) return;
    cluster = await status();
    const groups = [...replicas.all(), ...replicas.broken.map(({ replica }) => replica)];
    const { groups: reported } = cluster;
    confirmed = groups.every(({ group }) => isHeldByOthers(group, reported)) ? confirmed + 1 : 0;
  }
  if (isStopping()) return;
  // Leaders would otherwise throttle writes for a follower that responds and never catches up.
  for (const replica of replicas.all()) replica.close();
  options.onRedundant();
  const held = `${text}. Other nodes hold its data: replace it (docs/repair.md)`;
  if (wouldFormCluster(options, cluster?.nodes ?? [])) {
    const reason =
      'It keeps running, since a restart with its --initial-cluster would form an empty cluster';
    events.record('directory-redundant', `${held}. ${reason}`);
  } else {
    events.record('directory-redundant', held);
    node.refuse(held);
  }
}

/** The status lists the replicas of a node without its directory as quarantined. A leader of the others has every committed entry. */
function isHeldByOthers(id: GroupId, groups: ClusterStatus['groups']): boolean {
  const group = groups.find((one) => one.id === id);
  if (!group) return false;
  // A change that gives this node a new replica cannot end while the node runs.
  const hasIntactMajority = (voters: NonNullable<typeof group.voterSets>[number]) =>
    hasMajority({ ...group, voters: voters.map(({ node, counts }) => (counts ? node : '')) });
  if (group.changing && !group.voterSets?.every(hasIntactMajority)) return false;
  const isLeaderIntact =
    group.voters.includes(group.leader) && !missingVoters(group).includes(group.leader);
  return isLeaderIntact && hasMajority(group);
}

/** Whether a supervisor that restarts this node could form a new cluster. One intact node of the list or of `--join` is enough to prevent that. */
function wouldFormCluster(
  { node: { initialCluster, join = [] }, self }: LostDirectoryOptions,
  nodes: ClusterStatus['nodes'],
): boolean {
  const isListed = (name: NodeName) => initialCluster.some((one) => one.name === name);
  const intact = nodes.filter(({ state, lostDirectory }) => state !== 'down' && !lostDirectory);
  return isListed(self) && !intact.some(({ name, peer }) => isListed(name) || join.includes(peer));
}
