import { useState } from 'preact/hooks';
import { hasMajority } from '../../../../src/cluster/node/portable.ts';
import { counted, formatCount } from '../../format.ts';
import { href } from '../../router.ts';
import { Badge, Button, Card } from '../../ui/index.ts';
import { HeatScale, heatOf, LOAD_FLOOR, topOf } from '../heat.tsx';
import { type Group, isBusy, isLarge, type Shard, type Status } from '../status.ts';
import { formatRate } from '../words.ts';

const GROUPS_SHOWN = 30;
const CHIPS_MAX = 60;

const ROLES = {
  leader: 'Leader',
  follower: 'Follower',
  behind: 'Catching up',
  missing: 'Missing',
} as const;

type Role = keyof typeof ROLES;
type Placed = Shard & { readonly table: string };

/** A row for each group and a column for each node, with the replicas where they meet. A large cluster has one column for all nodes. */
export function Picture({ status }: { status: Status }) {
  const { nodes, groups, tables, totals } = status;
  const [shown, setShown] = useState(GROUPS_SHOWN);
  const byGroup = new Map<number, Placed[]>(groups.map(({ id }) => [id, []]));
  for (const { name, shards } of tables) {
    for (const shard of shards) {
      for (const id of [shard.group, shard.movingTo]) {
        if (id !== 0) byGroup.get(id)?.push({ ...shard, table: name });
      }
    }
  }
  const loads = tables.flatMap(({ shards }) => shards.map(({ perSecond }) => perSecond));
  const top = topOf(loads, LOAD_FLOOR);
  // Groups in trouble must not be among those that are left out.
  const ordered =
    groups.length > shown
      ? [...Map.groupBy(groups, (group) => healthOf(group))]
          .sort(([a], [b]) => a - b)
          .flatMap(([, some]) => some)
      : groups;
  const columns = isLarge(status) ? undefined : nodes;
  const isSummed = tables.some(({ ranges }) => ranges);
  const part =
    tables.length < totals.tables
      ? ` Only the shards of the first ${tables.length} of ${formatCount(totals.tables)} tables are drawn.`
      : '';
  const busy = isSummed
    ? ' Of tables with hundreds of shards, only those that move or split are drawn.'
    : '';
  return (
    <Card
      title="Groups and replicas"
      description={`Each group keeps its shards on several nodes, and one of them leads it.${part}${busy}`}
      flush
      actions={
        groups.length > shown && (
          <Button small onClick={() => setShown(4 * shown)}>
            Show more of {counted(groups.length, 'group')}
          </Button>
        )
      }
      footer={
        <>
          <span class="picture-legend muted">
            {Object.entries(ROLES).map(([role, text]) => (
              <span key={role}>
                <span class={`replica ${role}`} /> {text}
              </span>
            ))}
            <span>
              <span class="chip heat-0 busy" /> Moving or splitting
            </span>
          </span>
          <HeatScale low="Idle" high={formatRate(top)} />
        </>
      }
    >
      {/* biome-ignore lint/a11y/noNoninteractiveTabindex: the keyboard must be able to scroll it. */}
      <div class="table-scroll" tabIndex={0}>
        <table class="table picture" aria-label="Groups and replicas">
          <thead>
            <tr>
              <th scope="col">Group</th>
              {!columns && <th scope="col">Replicas</th>}
              {columns?.map(({ name, state }) => (
                <th key={name} scope="col" class={`place ${state}`}>
                  {name}
                </th>
              ))}
              <th scope="col">Shards</th>
            </tr>
          </thead>
          <tbody>
            {ordered.slice(0, shown).map((group) => (
              <tr key={group.id}>
                <th scope="row">
                  {group.id === 0 ? 'Controller' : `Group ${group.id}`}
                  <Trouble group={group} />
                </th>
                {columns ? (
                  <Replicas group={group} nodes={columns} />
                ) : (
                  <NamedReplicas group={group} />
                )}
                <td class="picture-shards">
                  <Chips
                    group={group}
                    shards={byGroup.get(group.id) ?? []}
                    top={top}
                    isSummed={isSummed}
                  />
                </td>
              </tr>
            ))}
          </tbody>
        </table>
      </div>
    </Card>
  );
}

/** The lower it is, the graver is the group's trouble. */
function healthOf(group: Group): number {
  const isComplete = group.voters.every((node) => roleOf(group, node) !== 'missing');
  return [hasMajority(group), group.leader !== '', isComplete, false].indexOf(false);
}

function Trouble({ group }: { group: Group }) {
  if (!hasMajority(group)) return <Badge tone="bad">No majority</Badge>;
  if (group.leader === '') return <Badge tone="warning">Electing</Badge>;
  return group.changing ? <Badge tone="info">Changing</Badge> : null;
}

function roleOf(group: Group, node: string): Role | undefined {
  const { lag, quarantined, stopped, learners, behindSeconds } = group;
  if (!Object.hasOwn(lag, node)) return undefined;
  const isBroken = Object.hasOwn(quarantined, node) || Object.hasOwn(stopped, node);
  if (lag[node] === null || isBroken) return 'missing';
  if (group.leader === node) return 'leader';
  return learners.includes(node) || Object.hasOwn(behindSeconds, node) ? 'behind' : 'follower';
}

/** A line joins the replicas from the first to the last. */
function Replicas({ group, nodes }: { group: Group; nodes: Status['nodes'] }) {
  const roles = nodes.map(({ name }) => roleOf(group, name));
  const [first, last] = [roles.findIndex(Boolean), roles.findLastIndex(Boolean)];
  return (
    <>
      {nodes.map(({ name, state }, at) => {
        const role = roles[at];
        const left = at > first && at <= last ? ' to-left' : '';
        const right = at >= first && at < last ? ' to-right' : '';
        return (
          <td key={name} class={`place ${state}${left}${right}`}>
            {role && (
              <span class={`replica ${role}`} title={`${name}: ${ROLES[role]}`}>
                <span class="visually-hidden">{ROLES[role]}</span>
              </span>
            )}
          </td>
        );
      })}
    </>
  );
}

function NamedReplicas({ group }: { group: Group }) {
  return (
    <td>
      <span class="picture-legend named">
        {Object.keys(group.lag).map((node) => {
          const role = roleOf(group, node) ?? 'missing';
          return (
            <span key={node} title={ROLES[role]}>
              <span class={`replica ${role}`}>
                <span class="visually-hidden">{ROLES[role]}</span>
              </span>
              {node}
            </span>
          );
        })}
      </span>
    </td>
  );
}

/** The Shards screen has the same links for the keyboard. */
function Chips(props: { group: Group; shards: readonly Placed[]; top: number; isSummed: boolean }) {
  const { group, shards, top, isSummed } = props;
  if (group.id === 0) return <span class="muted">The map of the cluster</span>;
  if (shards.length === 0) return isSummed ? null : <span class="muted">None</span>;
  const drawn =
    shards.length > CHIPS_MAX
      ? shards.toSorted((a, b) => Number(isBusy(b)) - Number(isBusy(a))).slice(0, CHIPS_MAX)
      : shards;
  return (
    <span class="chips">
      {drawn.map((shard) => {
        const { id, table, perSecond, movingTo } = shard;
        const heat = heatOf(movingTo === group.id ? 0 : perSecond, top);
        const move = movingTo === 0 ? '' : `, moving from group ${shard.group} to ${movingTo}`;
        const text = `Shard ${id} of ${table}: ${formatRate(perSecond)}${move}`;
        return (
          <a
            key={id}
            class={`chip ${heat}${isBusy(shard) ? ' busy' : ''}`}
            href={href(['cluster', 'shards'], { table, shard: String(id) })}
            title={text}
            tabIndex={-1}
          >
            <span class="visually-hidden">{text}</span>
          </a>
        );
      })}
      {shards.length > drawn.length && (
        <span class="muted">+{formatCount(shards.length - drawn.length)}</span>
      )}
    </span>
  );
}
