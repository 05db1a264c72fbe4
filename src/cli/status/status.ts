import { sizeText } from '../../base/bytes/index.ts';
import { regionReportsIn } from '../../base/monitor/index.ts';
import type { ClusterStatus, NodeVitals } from '../../cluster/node/index.ts';
import { isLarge } from '../../cluster/node/portable.ts';
import { REPLICAS } from '../../state/controller/index.ts';
import { backfillLines, backupLines } from '../backups/backup-status.ts';
import type { AdminFlags } from '../client/connection-flags.ts';
import { hostColumn } from '../output/host-column.ts';
import { clearScreen, printJson, printPage, styled } from '../output/print.ts';
import { pluralized, progressText, resizingText } from '../output/progress.ts';
import { SHARD_HEAD, shardCells } from '../output/shard-cells.ts';
import { table } from '../output/table.ts';
import { hotKeys, slowRequests, withHotKeys } from './status-load.ts';
import {
  findingsText,
  firstLines,
  groupCounts,
  tableSums,
  zoneAndHostTables,
} from './status-summary.ts';

export interface StatusOptions extends AdminFlags {
  readonly watch?: boolean;
  readonly all?: boolean;
  readonly limit?: number;
  readonly after?: string;
}

const WATCH_MS = 1_000;
/** Every node of a large cluster reports less often. */
const LARGE_WATCH_MS = 5 * WATCH_MS;
/** A job that still fails has done so within this time, in milliseconds. */
const RECENT_MS = 5 * 60_000;
/** The default number of tables in human-readable output. The others are summed up. */
const TABLES_SHOWN = 20;

/** `flotilla status`: prints the state of the cluster, with `--watch` again and again. */
export async function status(options: StatusOptions): Promise<void> {
  const { after, limit = options.json ? undefined : TABLES_SHOWN } = options;
  do {
    const brief = options.json || options.all ? undefined : true;
    const cluster = await options.admin.status({ limit, after, brief });
    const isSummed = brief && isLarge(cluster);
    const page = options.json
      ? undefined
      : (isSummed ? renderLarge : render)(await withHotKeys(cluster, options.admin));
    if (options.watch) clearScreen();
    if (page === undefined) printJson(cluster);
    else printPage(page);
    if (options.watch)
      await new Promise((resolve) => setTimeout(resolve, isSummed ? LARGE_WATCH_MS : WATCH_MS));
  } while (options.watch);
}

/** Lists all damage that was found. An operator has to look at these disks, even if their replicas have been rebuilt since. */
function damage({ nodes, groups }: ClusterStatus): string {
  const found = nodes.flatMap(({ name, damage: causes }) =>
    causes.map((cause) => styled('yellow', `${name} has found damage on its disk: ${cause}`)),
  );
  const quarantined = groups.flatMap(({ id, quarantined: reasons }) =>
    Object.entries(reasons).map(([node, reason]) =>
      styled('red', `the replica of group ${id} on ${node} is ${reason}`),
    ),
  );
  const stopped = groups.flatMap(({ stopped: reasons }) =>
    Object.entries(reasons).map(([node, reason]) => styled('red', `${node}: ${reason}`)),
  );
  return [...found, ...quarantined, ...stopped].join('\n');
}

/** Names what `nodes forget` has left for the operator. The sums of a wide table do not show it. */
function losses({ lostShards = [], recovering }: ClusterStatus): string {
  const lines = [
    ...(recovering ? ['`nodes forget` has not ended, and the map cannot change'] : []),
    ...lostShards.map(
      ({ table: name, shards }) =>
        `table ${name} has ${pluralized(shards, 'hole')}, where requests fail: flotilla doctor says what to do`,
    ),
  ];
  return firstLines(lines.map((line) => styled('red', line)).join('\n'));
}

/** Names full disks, unfit nodes, replicas that are behind and groups that change. */
function troubles({ nodes, groups }: ClusterStatus): string {
  const full = nodes
    .filter(({ diskFull }) => diskFull)
    .map(({ name }) =>
      styled('red', `disk full on node ${name}: delete items or tables, or enlarge it`),
    );
  const unfit = nodes.flatMap(({ name, unfit: verdict }) =>
    verdict && verdict.kind !== 'full'
      ? styled(verdict.isSick ? 'red' : 'yellow', `${name} is unfit to lead: ${verdict.reason}`)
      : [],
  );
  const behind = groups.flatMap(({ id, behindSeconds = {} }) =>
    Object.entries(behindSeconds).map(([node, seconds]) =>
      styled('yellow', `the replica of group ${id} on ${node} has been behind for ${seconds} s`),
    ),
  );
  const changing = groups
    .filter((group) => group.changing)
    .map(({ id }) =>
      styled('yellow', `group ${id} is changing its members: stop none of its nodes`),
    );
  return [...full, ...unfit, ...behind, ...changing].join('\n');
}

/** Reports what is left to copy or to delete, and which background work has failed lately. */
function backgroundLines(cluster: ClusterStatus) {
  const { nodes, backgroundLimit, leaderZone, resizing } = cluster;
  const progress = nodes.flatMap(({ name, receiving, drain, recordsToDelete }) => [
    ...(recordsToDelete
      ? [
          `${name} frees the space of deleted tables: about ${pluralized(recordsToDelete, 'record')} left`,
        ]
      : []),
    ...(receiving ? [`${name} receives copies: ${progressText(receiving)}`] : []),
    ...(drain
      ? [
          `${name} is ${drain.groups === 0 ? 'empty and can be removed' : `drained: ${progressText(drain)}`}`,
        ]
      : []),
  ]);
  const failures = nodes.flatMap(({ name, vitals }) =>
    (vitals?.jobs ?? []).flatMap(({ name: job, lastError }) =>
      lastError && Date.now() - lastError.time < RECENT_MS
        ? styled(
            'yellow',
            `${name}: the job ${job} has failed and is tried again: ${lastError.message}`,
          )
        : [],
    ),
  );
  const lines = [...backupLines(cluster), ...backfillLines(cluster.backfills)];
  for (const { region, lagMs, trouble } of regionReportsIn(nodes)) {
    const lag = `the region ${region} lags by ${(lagMs / 1000).toFixed(1)} s`;
    lines.push(trouble === undefined ? lag : styled('yellow', `${lag}: ${trouble}`));
  }
  if (resizing) lines.push(resizingText(resizing));
  if (backgroundLimit)
    lines.push(`background work is limited to ${sizeText(backgroundLimit)}/s on each node`);
  if (leaderZone !== undefined) lines.push(`leaders are preferred in the zone ${leaderZone}`);
  // A summary keeps only the first lines.
  return { ofNodes: [...failures, ...progress], ofCluster: lines };
}

/** Reports how often requests have met transactions. */
function contention({ nodes }: ClusterStatus): string {
  const sum = (what: 'waits' | 'conflicts') =>
    nodes.reduce((all, { transactions }) => all + (transactions?.[what] ?? 0), 0);
  if (sum('waits') === 0) return '';
  return `transactions: ${sum('waits')} waits, ${sum('conflicts')} conflicts`;
}

/** Names the nodes with older builds. The features of the next level are not available before these are upgraded. */
function oldNodes({ nodes }: ClusterStatus): string {
  const known = nodes.map(({ level }) => level ?? 0);
  const old = nodes.filter(({ level }) => level !== null && level < Math.max(...known));
  if (old.length === 0) return '';
  const names = old.map(({ name, level }) => `${name} knows level ${level}`).join(', ');
  return styled(
    'yellow',
    `the level of the cluster rises when every node has the new build: ${names}`,
  );
}

/** Sums up the tables, unless all of them are listed. */
function summary({ tables, totals, next }: ClusterStatus): string {
  if (!totals || totals.tables === tables.length) return tables.length > 0 ? '' : 'no tables';
  const { changing, shards, items, bytes } = totals;
  const sums = `${totals.tables} tables in all (${changing} changing), with ${shards} shards, ${items} items and ${bytes} bytes`;
  return next === undefined ? sums : `${sums}\nfor the next tables, add --after ${next}`;
}

function sizesOf(engine: NodeVitals['engine']): string[] {
  return engine ? [engine.usedBytes, engine.reusableBytes].map(sizeText) : ['', ''];
}

function title({ cluster, configNumber, level, replicas = REPLICAS }: ClusterStatus): string {
  const chosen = replicas === REPLICAS ? '' : `, ${replicas} replicas`;
  return `${styled('bold', 'cluster')} ${cluster}, configuration ${configNumber}, level ${level}${chosen}`;
}

const ALL_ADVICE = 'add --all for every node, group and shard';

/** Begins with what is wrong, and sums up the rest. */
function renderLarge(cluster: ClusterStatus): string {
  const { ofCluster, ofNodes } = backgroundLines(cluster);
  const sections = [
    title(cluster),
    losses(cluster),
    findingsText(cluster),
    firstLines(damage(cluster)),
    groupCounts(cluster),
    ...zoneAndHostTables(cluster),
    contention(cluster),
    slowRequests(cluster),
    hotKeys(cluster),
    firstLines(ofCluster.join('\n')),
    firstLines(ofNodes.join('\n')),
    cluster.tables.length > 0 ? tableSums(cluster.tables) : '',
    summary(cluster),
    ALL_ADVICE,
  ];
  return sections.filter(Boolean).join('\n\n');
}

function render(cluster: ClusterStatus): string {
  if (cluster.configNumber === 0)
    return `the node has no map yet: ${cluster.waiting ? `it ${cluster.waiting.message}` : 'the cluster is being formed, or the node waits for it'}`;
  const state = (text: string, good: string) => styled(text === good ? 'green' : 'red', text);
  const hosts = hostColumn(cluster.nodes);
  const hasFiles = cluster.nodes.some(({ vitals }) => vitals?.engine);
  const nodes = table(
    [
      'node',
      ...hosts.head,
      'state',
      'http',
      'peer',
      'zone',
      ...(hasFiles ? ['used', 'reusable'] : []),
    ],
    cluster.nodes.map(({ name, host, state: is, http, peer, zone, vitals }) => [
      name,
      ...hosts.cellsOf({ name, host }),
      state(is, 'up'),
      http,
      peer,
      zone,
      ...(hasFiles ? sizesOf(vitals?.engine) : []),
    ]),
  );
  const groups = table(
    ['group', 'leader', 'term', 'commit', 'applied', 'voters', 'lag'],
    cluster.groups.map(({ id, leader, term, commit, applied, voters, learners, lag }) => [
      id === 0 ? '0 (controller)' : `${id}`,
      leader === '' ? styled('red', 'none') : leader,
      `${term}`,
      `${commit}`,
      `${applied}`,
      [...voters, ...learners.map((node) => `(${node} learns)`)].join(' '),
      [...voters, ...learners].map((node) => `${node}:${lag[node] ?? '?'}`).join(' '),
    ]),
  );
  const wide = cluster.tables.filter(({ ranges }) => ranges);
  const narrow = cluster.tables.filter(({ ranges }) => !ranges);
  const shards = table(
    ['table', 'status', 'shard', ...SHARD_HEAD],
    narrow.flatMap(({ name, status: is, shards: list }) =>
      list.map((shard, i) => [
        i === 0 ? name : '',
        i === 0 ? state(is, 'ACTIVE') : '',
        `${shard.id}`,
        ...shardCells(shard),
      ]),
    ),
  );
  const { ofNodes, ofCluster } = backgroundLines(cluster);
  const sections = [
    title(cluster),
    losses(cluster),
    oldNodes(cluster),
    nodes,
    groups,
    contention(cluster),
    slowRequests(cluster),
    hotKeys(cluster),
    [...ofNodes, ...ofCluster].join('\n'),
    troubles(cluster),
    damage(cluster),
    narrow.length > 0 ? shards : '',
    wide.length > 0 ? `${tableSums(wide)}\n${ALL_ADVICE}` : '',
    summary(cluster),
  ];
  return sections.filter(Boolean).join('\n\n');
}
