import { ruleLevel } from '../../rules/index.ts';
import { type Change, type ControllerState, DONE, refused } from '../change.ts';
import type { Command } from '../command.ts';
import { recordWith, withRecordChanges } from '../records.ts';
import { type GroupRecord, NO_GROUP } from '../types.ts';
import { hostConflict } from './hosts.ts';
import { controllerGroup, initialGroups } from './placement.ts';
import { joiningReplicas } from './placement-model.ts';
import { replaceReplica, stateAfter } from './steps.ts';

export function form({ map }: ControllerState, command: Command<'form'>): Change {
  if (map.number > 0) return DONE;
  const { clusterId, replicas: factor } = command;
  const controller = controllerGroup(command.nodes, factor);
  const data = initialGroups(command.nodes, controller.replicas.length + 1, command.groups, factor);
  const groups = [controller, ...data];
  const replicas = groups.reduce((sum, group) => sum + group.replicas.length, 0);
  const nodes = command.nodes.map((node, i) => ({
    ...node,
    draining: false,
    group: groups[i + 1] ? i + 1 : NO_GROUP,
  }));
  const chosen = factor && { replicationFactor: factor, level: ruleLevel('five-replicas') };
  return {
    ...DONE,
    head: {
      map: { ...map, clusterId, nodes, groups, ...chosen },
      nextReplica: 1 + replicas,
      nextGroup: groups.length,
    },
  };
}

export function moveReplica(
  state: ControllerState,
  { group: id, from, to }: Command<'move-replica'>,
): Change {
  const { map } = state;
  const group = recordWith(map.groups, id);
  const node = map.nodes.find(({ name }) => name === to);
  if (!group || !node) return refused(`there is no ${group ? `node ${to}` : `group ${id}`}`);
  const has = (name: string) => group.replicas.some((replica) => replica.node === name);
  if (!has(from) && has(to)) return DONE;
  if (!has(from)) return refused(`group ${id} has no replica on ${from}`);
  if (has(to)) return refused(`group ${id} has a replica on ${to} already`);
  const after = group.replicas.map((replica) => (replica.node === from ? to : replica.node));
  const limit = hostConflict(map.nodes, after);
  if (limit) return refused(`group ${id} can have ${limit}`);
  if (group.changing) return refused(`a replica of group ${id} is moving`);
  return replaceReplica(state, group, from, to);
}

/**
 * Replaces replicas that lost data. The old ones can be removed at once, since their groups rely on none of their promises. If a
 * group is changing, this waits until the change is complete, unless the change may be waiting for such a replica.
 */
export function renewReplicas(
  state: ControllerState,
  { replicas }: Command<'renew-replicas'>,
): Change {
  let now = state;
  for (const { group: id, replica } of replicas) {
    const group = recordWith(now.map.groups, id);
    const old = group?.replicas.find((record) => record.replica === replica);
    if (!group || !old || (group.changing && !joiningReplicas(group).includes(old))) continue;
    now = stateAfter(now, replaceReplica(now, group, old.node, old.node));
  }
  return now === state ? DONE : { ...DONE, head: now };
}

export function membersSettled(
  { map }: ControllerState,
  reports: readonly Command<'members-settled'>[],
): Change {
  const changed = reports.flatMap((report): GroupRecord[] => {
    const group = recordWith(map.groups, report.group);
    const wanted = group?.replicas.map(({ replica }) => replica) ?? [];
    const isIt =
      wanted.length === report.replicas.length &&
      wanted.every((id) => report.replicas.includes(id));
    if (!group?.changing || report.plan !== group.plan || !isIt) return [];
    const { isRedirected: _, ...settled } = group;
    return [{ ...settled, leaving: [], changing: false }];
  });
  if (changed.length === 0) return DONE;
  const groups = withRecordChanges(map.groups, { changed, gone: [] });
  return { ...DONE, head: { map: { ...map, groups } } };
}
