import { grouped } from '../../../src/base/collections/index.ts';
import { hasMajority, missingVoters, toleranceOf } from '../../../src/cluster/node/portable.ts';
import { counted } from '../format.ts';
import { Badge, Notice, type Tone } from '../ui/index.ts';
import { hostsOf } from './hosts.ts';
import { isLarge, type Status } from './status.ts';
import { groupNames, listed } from './words.ts';

/** The sets of missing nodes that are named. */
const OUTAGES_SHOWN = 5;

export function HealthBadge({ status, error }: { status: Status; error: unknown }) {
  const [tone, text] = error === undefined ? healthOf(status) : (['bad', 'Not reachable'] as const);
  return (
    <Badge tone={tone} dot>
      {text}
    </Badge>
  );
}

function healthOf({ configNumber, nodes, groups, lostShards }: Status): readonly [Tone, string] {
  const down = nodes.filter(({ state }) => state === 'down').length;
  if (configNumber === 0) return ['warning', 'Starting'];
  if (!groups.every(hasMajority)) return ['bad', 'No majority'];
  if (lostShards) return ['bad', 'Tables have holes'];
  if (down > 0) return ['warning', `${counted(down, 'node')} down`];
  if (groups.some(({ leader }) => leader === '')) return ['warning', 'Electing a leader'];
  if (nodes.some(({ diskFull }) => diskFull)) return ['bad', 'Disk full'];
  const sick = nodes.find(({ unfit }) => unfit?.isSick);
  if (sick) return ['warning', `${sick.name} is unfit`];
  const isDegraded = groups.some(
    (group) => missingVoters(group).length + Object.keys(group.stopped).length > 0,
  );
  return isDegraded ? ['warning', 'Replicas missing'] : ['good', 'All nodes up'];
}

/** The nodes that are down. In a large cluster, a host stands for all of its nodes. */
function downIn(status: Status): readonly string[] {
  const namesOf = (nodes: Status['nodes']) =>
    nodes.filter(({ state }) => state === 'down').map(({ name }) => name);
  if (!isLarge(status)) return namesOf(status.nodes);
  return [...hostsOf(status.nodes)].flatMap(([host, nodes]) => {
    const down = namesOf(nodes);
    return down.length === nodes.length ? host : down;
  });
}

/** Says which groups miss which nodes. It is empty while all nodes are there. */
export function Outage({ status }: { status: Status }) {
  const stopped = status.groups.filter((one) => !hasMajority(one));
  const outages = [
    ...grouped(stopped.map((group) => [listed(missingVoters(group)), group.id] as const)),
  ];
  const others = (isLarge(status) ? outages.splice(OUTAGES_SHOWN) : []).flatMap(([, ids]) => ids);
  const down = downIn(status);
  const silence = `${listed(down)} ${down.length > 1 ? 'do' : 'does'} not respond`;
  if (outages.length > 0) {
    return (
      <Notice tone="bad" title="Some groups have no majority">
        {others.length > 0 && down.length > 0 && <p>{silence}.</p>}
        {outages.map(([missing, ids]) => (
          <p key={missing}>
            {groupNames(ids)} {ids.length > 1 ? 'miss' : 'misses'} {missing}.
          </p>
        ))}
        {others.length > 0 && <p>The same holds for {counted(others.length, 'further group')}.</p>}
        <p>
          Such a group takes no writes and no consistent reads until enough of its nodes are back.
          If their data is lost for good, see <code>flotilla nodes forget</code>.
        </p>
      </Notice>
    );
  }
  if (down.length === 0) return null;
  const { hosts } = toleranceOf(status);
  return (
    <Notice tone="warning" title={silence}>
      Every group still has a majority, so the cluster serves all data.{' '}
      {hosts > 0 ? `It can lose ${counted(hosts, 'further host')}.` : 'Stop no further node now.'}
      <p>
        Start what is down again, and it catches up by itself. A node that has lost its disk needs{' '}
        <code>--replace-self</code>. To learn more, run <code>flotilla doctor</code>.
      </p>
    </Notice>
  );
}
