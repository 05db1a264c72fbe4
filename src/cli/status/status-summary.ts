import { sizeText } from '../../base/bytes/index.ts';
import type { ClusterStatus, ShardRange } from '../../cluster/node/index.ts';
import { groupsByNode, hasMajority, isBusy, missingVoters } from '../../cluster/node/portable.ts';
import { checkStatus } from '../../server/doctor/index.ts';
import { hostOf } from '../../state/controller/index.ts';
import { styled } from '../output/print.ts';
import { pluralized } from '../output/progress.ts';
import { table } from '../output/table.ts';

// The sections by which `flotilla status` sums up a large cluster.

type Nodes = ClusterStatus['nodes'];

const HOSTS_SHOWN = 40;
const LINES_SHOWN = 12;

/** The doctor's findings about nodes, groups and disks, the problems first. */
export function findingsText(cluster: ClusterStatus): string {
  const findings = checkStatus(cluster, [
    'nodes',
    'groups',
    'redundancy',
    'disks',
    'levels',
    'size',
  ]);
  const lines = (['problem', 'warning'] as const).flatMap((wanted) =>
    findings
      .filter(({ state }) => state === wanted)
      .map(({ message }) => styled(wanted === 'problem' ? 'red' : 'yellow', message)),
  );
  return lines.length > 0
    ? [...lines, 'flotilla doctor says what to do'].join('\n')
    : styled('green', 'all nodes are up, and all groups have their leaders and replicas');
}

/** Keeps the first lines of a section. */
export function firstLines(section: string): string {
  const lines = section.split('\n');
  const more = lines.splice(LINES_SHOWN).length;
  return [...lines, ...(more > 0 ? [`and ${pluralized(more, 'more line')}`] : [])].join('\n');
}

export function groupCounts({ groups }: ClusterStatus): string {
  const counts = [
    ['without a majority', groups.filter((group) => !hasMajority(group))],
    ['without a leader', groups.filter(({ leader }) => leader === '')],
    ['with a missing replica', groups.filter((group) => missingVoters(group).length > 0)],
    ['changing their members', groups.filter(({ changing }) => changing)],
  ] as const;
  const some = counts.flatMap(([what, { length }]) => (length > 0 ? `${length} ${what}` : []));
  const leader = groups.find(({ id }) => id === 0)?.leader || 'no node';
  return `${[pluralized(groups.length, 'group'), ...some].join(', ')}; ${leader} leads the controller`;
}

/** A table of the zones, and one of the hosts, in which those with trouble come first. */
export function zoneAndHostTables({ nodes, groups }: ClusterStatus): string[] {
  const held = groupsByNode(groups);
  const head = ['nodes', 'state', 'replicas', 'leads', 'used'];
  const cellsOf = (some: Nodes) => [
    `${some.length}`,
    stateOf(some),
    `${sumBy(some, ({ name }) => held.get(name)?.length ?? 0)}`,
    `${sumBy(some, ({ name }) => held.get(name)?.filter(({ leader }) => leader === name).length ?? 0)}`,
    some.some(({ vitals }) => vitals?.engine)
      ? sizeText(sumBy(some, ({ vitals }) => vitals?.engine?.usedBytes ?? 0))
      : '',
  ];
  const zones = [...Map.groupBy(nodes, (node) => node.zone)];
  const isWell = (some: Nodes) => Number(troublesOf(some).length === 0);
  const hosts = [...Map.groupBy(nodes, (node) => hostOf(node))].sort(
    ([, a], [, b]) => isWell(a) - isWell(b),
  );
  const more = hosts.splice(HOSTS_SHOWN).length;
  const hostTable = table(
    ['host', 'zone', ...head],
    hosts.map(([host, some]) => [host, some[0]?.zone ?? '', ...cellsOf(some)]),
  );
  return [
    table(
      ['zone', 'hosts', ...head],
      zones.map(([zone, some]) => [zone, `${new Set(some.map(hostOf)).size}`, ...cellsOf(some)]),
    ),
    more > 0 ? `${hostTable}\nand ${pluralized(more, 'more host')}` : hostTable,
  ];
}

function troublesOf(nodes: Nodes): string[] {
  const counts = {
    down: sumBy(nodes, ({ state }) => Number(state === 'down')),
    draining: sumBy(nodes, ({ state }) => Number(state === 'draining')),
    full: sumBy(nodes, ({ diskFull }) => Number(diskFull === true)),
    unfit: sumBy(nodes, ({ unfit }) => Number(unfit !== undefined && unfit.kind !== 'full')),
  };
  return Object.entries(counts).flatMap(([what, count]) => {
    if (count === 0) return [];
    return count === nodes.length ? what : `${count} ${what}`;
  });
}

function stateOf(nodes: Nodes): string {
  const troubles = troublesOf(nodes);
  return troubles.length > 0 ? styled('red', troubles.join(', ')) : styled('green', 'up');
}

/** One line for each table. */
export function tableSums(tables: ClusterStatus['tables']): string {
  const rows = tables.map(({ name, status, shards, ranges }) => {
    const parts: readonly Pick<ShardRange, 'items' | 'bytes' | 'perSecond'>[] = ranges ?? shards;
    return [
      name,
      styled(status === 'ACTIVE' ? 'green' : 'red', status),
      `${ranges ? sumBy(ranges, (range) => range.shards) : shards.length}`,
      `${ranges ? sumBy(ranges, ({ busy }) => busy) : shards.filter(isBusy).length}`,
      `${sumBy(parts, ({ items }) => items)}`,
      sizeText(sumBy(parts, ({ bytes }) => bytes)),
      sumBy(parts, ({ perSecond }) => perSecond).toFixed(0),
    ];
  });
  return table(['table', 'status', 'shards', 'not at rest', 'items', 'size', 'per s'], rows);
}

function sumBy<T>(list: readonly T[], value: (one: T) => number): number {
  return list.reduce((sum, one) => sum + value(one), 0);
}
