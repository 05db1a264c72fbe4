import { grouped } from '../../base/collections/index.ts';
import type { ClusterStatus } from '../../cluster/node/index.ts';
import type { GroupId, NodeName } from '../../state/controller/index.ts';
import { type ConnectionFlags, command } from '../client/connection-flags.ts';
import { printJson, printPage, styled } from '../output/print.ts';
import { table } from '../output/table.ts';

/** A line of `flotilla groups list`, or an element of its output with `--json`. */
interface ListedGroup {
  readonly id: GroupId;
  readonly joined: boolean;
  /** Empty while no replica leads. */
  readonly leader: NodeName;
  readonly voters: readonly NodeName[];
  readonly learners: readonly NodeName[];
  /** The number of shards that it serves, including those that are moving away. */
  readonly shards: number;
}

/** `flotilla groups list` */
export async function listGroups({ admin, json }: ConnectionFlags): Promise<void> {
  const groups = groupsOf(await admin.status());
  if (json) printJson(groups);
  else printPage(render(groups));
}

/** `flotilla groups join` */
export async function joinGroup(
  id: GroupId,
  { admin, nodes = [] }: ConnectionFlags & { readonly nodes?: readonly NodeName[] },
): Promise<void> {
  await command(admin, { kind: 'join', groups: [{ id, nodes }] }, `group ${id} has joined`);
}

/** `flotilla groups leave` */
export async function leaveGroups(
  groups: readonly GroupId[],
  { admin }: ConnectionFlags,
): Promise<void> {
  const subject =
    groups.length === 1 ? `group ${groups[0]} has` : `groups ${groups.join(', ')} have`;
  await command(admin, { kind: 'leave', groups }, `${subject} left`);
}

/** Leaves out the controller's group, because it cannot join or leave. */
function groupsOf({ groups, tables }: ClusterStatus): ListedGroup[] {
  const shards = grouped(
    tables.flatMap((each) => each.shards.map(({ id, group }) => [group, id] as const)),
  );
  return groups
    .filter(({ id }) => id !== 0)
    .map(({ id, joined, leader, voters, learners }) => ({
      id,
      joined,
      leader,
      voters,
      learners,
      shards: shards.get(id)?.length ?? 0,
    }));
}

function render(groups: readonly ListedGroup[]): string {
  return table(
    ['group', 'state', 'leader', 'voters', 'shards'],
    groups.map(({ id, joined, leader, voters, learners, shards }) => [
      `${id}`,
      joined ? styled('green', 'joined') : 'left',
      leader === '' ? styled('red', 'none') : leader,
      [...voters, ...learners.map((node) => `(${node} learns)`)].join(' '),
      `${shards}`,
    ]),
  );
}
