import { backoffMs } from '../../../base/budgets/index.ts';
import {
  isDraining,
  isStranded,
  membershipViewId,
  ownMember,
  recordWith,
  type Table,
  type TableId,
} from '../../../state/controller/index.ts';
import { drainFeeds, feedsOfTable, reportFor, surveyFeeds } from '../../regions/index.ts';
import { newUuid } from '../../router/index.ts';
import { JobBase } from '../job-base.ts';

/** A replica that is disassociated waits this long at a time for the confirmation of its changes. */
const DRAIN_MS = 60_000;
const POLL_MS = { first: 10, max: 500 };

/** On the controller's leader: takes the replicas of this region out of their global tables, once that loses nothing (U9). */
export class RegionDeparture extends JobBase {
  review(table: Table): void {
    const { runner, controller, client } = this.context;
    const { id, replication } = table;
    if (isStranded(table))
      runner.begin(`${id} end`, () =>
        controller.command({
          kind: 'delete-table',
          table: id,
          deletion: newUuid(client.random),
          time: client.timeOfDay(),
        }),
      );
    else if (isDraining(table)) runner.begin(`${id} drain`, () => this.#drain(id));
    else if (ownMember(table)?.state === 'leaving')
      runner.begin(`${id} end`, () => this.#disassociate(table));
    const time = replication?.retention && this.node.clusterClock.confirmed();
    if (time && time >= replication.retention.until)
      runner.begin(`${id} release`, () =>
        controller.command({ kind: 'release-tombstones', table: id, time }),
      );
  }

  async #drain(id: TableId): Promise<void> {
    const { client, controller, links, runner } = this.context;
    for (let polls = 0; this.node.leadsController; polls++) {
      await runner.pause(backoffMs(polls, POLL_MS.first, POLL_MS.max));
      const survey = await surveyFeeds(client);
      const table = recordWith((survey ?? this.node).map.tables, id);
      if (!table?.replication || !isDraining(table)) return;
      if (!survey?.isDrained(table)) continue;
      // A peer that has this report does not mistake the deletion for a loss. Its response may show that this is the last copy.
      await Promise.all(feedsOfTable(table).map((feed) => links.send(feed, reportFor(feed))));
      const view = membershipViewId(table.replication.members);
      const outcome = await controller.command({
        kind: 'replica-drained',
        table: id,
        view,
        time: client.timeOfDay(),
      });
      if (outcome?.kind === 'done') return links.announceRemoval(table);
    }
  }

  /** The replica takes writes meanwhile, and keeps its table. */
  async #disassociate({ id }: Table): Promise<void> {
    const { client, links } = this.context;
    if (!(await drainFeeds(client, id, DRAIN_MS))) return;
    const table = this.table(id);
    const own = table && ownMember(table);
    if (!table?.replication || own?.state !== 'leaving' || own.isDeleting) return;
    const outcome = await links.changeMembers(table, table.replication, [
      { ...own, state: 'removed' },
    ]);
    if (outcome?.kind === 'done') links.announceRemoval(table);
  }
}
