import { useState } from 'preact/hooks';
import { counted, formatBytes, formatCount } from '../../format.ts';
import { href } from '../../router.ts';
import { Badge, Button, Card, Table, type Tone } from '../../ui/index.ts';
import { hostsOf } from '../hosts.ts';
import { groupsOn, type NodeStatus, type Status } from '../status.ts';

const HOSTS_SHOWN = 12;

/** The gravest first. */
const TROUBLES: readonly (readonly [string, Tone, (node: NodeStatus) => boolean])[] = [
  ['down', 'bad', ({ state }) => state === 'down'],
  ['without a directory', 'bad', ({ lostDirectory }) => lostDirectory !== undefined],
  ['full', 'bad', ({ diskFull }) => diskFull],
  ['unfit', 'warning', ({ unfit }) => unfit?.isLasting === true && unfit.kind !== 'full'],
  ['damaged', 'warning', ({ damage }) => damage.length > 0],
  ['draining', 'warning', ({ state }) => state === 'draining'],
];

type Place = readonly [name: string, nodes: readonly NodeStatus[]];

/** The zones and the hosts of a large cluster, those with trouble first. Each host leads to the cards of its nodes. */
export function Places({ status }: { status: Status }) {
  const [isWhole, setWhole] = useState(false);
  const gravity = ([, nodes]: Place) => {
    const at = TROUBLES.findIndex(([, , has]) => nodes.some(has));
    return at < 0 ? TROUBLES.length : at;
  };
  const byGravity = (places: Iterable<Place>) =>
    [...places].sort((a, b) => gravity(a) - gravity(b));
  const zones = byGravity(Map.groupBy(status.nodes, (node) => node.zone));
  const hosts = byGravity(hostsOf(status.nodes));
  const sum = ([, nodes]: Place, value: (node: NodeStatus) => number) =>
    nodes.reduce((all, node) => all + value(node), 0);
  const count = (header: string, value: (node: NodeStatus) => number, format = formatCount) =>
    ({ header, align: 'end', cell: (place: Place) => format(sum(place, value)) }) as const;
  const columns = [
    { header: 'State', cell: ([, nodes]: Place) => <State nodes={nodes} /> },
    count('Nodes', () => 1),
    count('Replicas', ({ name }) => groupsOn(status, name).length),
    count(
      'Leads',
      ({ name }) => groupsOn(status, name).filter(({ leader }) => leader === name).length,
    ),
    count(
      'Data',
      ({ vitals }) => vitals?.engine?.usedBytes ?? 0,
      (bytes) => (bytes > 0 ? formatBytes(bytes) : ''),
    ),
  ];
  return (
    <>
      {zones.length > 1 && zones.length < hosts.length && (
        <Card title="Zones" flush>
          <Table
            label="Zones"
            rows={zones}
            rowKey={([zone]) => zone}
            columns={[{ header: 'Zone', cell: ([zone]) => <strong>{zone}</strong> }, ...columns]}
          />
        </Card>
      )}
      <Card
        title="Hosts"
        description="Those with trouble come first. Choose a host to see or drain its nodes."
        actions={
          !isWhole &&
          hosts.length > HOSTS_SHOWN && (
            <Button small onClick={() => setWhole(true)}>
              Show all {counted(hosts.length, 'host')}
            </Button>
          )
        }
        flush
      >
        <Table
          label="Hosts"
          rows={isWhole ? hosts : hosts.slice(0, HOSTS_SHOWN)}
          rowKey={([host]) => host}
          columns={[
            { header: 'Host', cell: ([host]) => <a href={href(['cluster'], { host })}>{host}</a> },
            { header: 'Zone', cell: ([, nodes]) => nodes[0]?.zone },
            ...columns,
          ]}
        />
      </Card>
    </>
  );
}

function State({ nodes }: { nodes: readonly NodeStatus[] }) {
  const badges = TROUBLES.flatMap(([what, tone, has]) => {
    const { length } = nodes.filter(has);
    if (length === 0) return [];
    return (
      <Badge key={what} tone={tone} dot>
        {formatCount(length)} {what}
      </Badge>
    );
  });
  return (
    <span class="row">
      {badges.length > 0 ? (
        badges
      ) : (
        <Badge tone="good" dot>
          Up
        </Badge>
      )}
    </span>
  );
}
