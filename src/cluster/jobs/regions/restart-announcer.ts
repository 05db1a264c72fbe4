import { ownMember } from '../../../state/controller/index.ts';
import { feedsOf } from '../../regions/index.ts';
import { JobBase } from '../job-base.ts';

/**
 * A region that starts as a whole cannot know whether its disks are recent copies, which lack changes that it has confirmed or sent. The
 * controller's leader therefore raises `restartedAt` of its members, and the peers copy what they may have lost (U4). No round runs until
 * then. After a restart of single nodes, the others confirm that the region has kept running.
 *
 * A virtual machine that resumes from a memory snapshot does not restart its processes. It shows as a freeze of all nodes, or as a jump of
 * the peers' clocks if the local clocks were stopped.
 */
export class RestartAnnouncer extends JobBase {
  run(): void {
    const { ledMap, map, continuity } = this.node;
    const { links, runner } = this.context;
    if (links.hasMissedTime)
      runner.begin('leap', async () => {
        const { jumps } = links.clocks;
        if (await this.#announce()) links.announcedJumps = jumps;
      });
    if (continuity.isKnown) return;
    if (feedsOf(ledMap ?? map).size === 0) continuity.isKnown = ledMap !== undefined;
    else
      runner.begin('restart', async () => {
        await continuity.ask(map.nodes.map(({ name }) => name));
        if (continuity.isKnown || !this.node.leadsController) return;
        if (await this.#announce()) continuity.isKnown = true;
      });
  }

  /** Resolves with whether all tables have recorded the restart. */
  async #announce(): Promise<boolean> {
    const { links, client } = this.context;
    const map = await client.refreshMap();
    if (!map) return false;
    for (const table of new Set(Array.from(feedsOf(map).values(), (feed) => feed.table))) {
      const own = ownMember(table);
      if (!own || !table.replication) continue;
      // A counter could repeat a value after the disks were rolled back.
      const restartedAt = Math.max((own.restartedAt ?? 0) + 1, Math.round(client.timeOfDay()));
      const members = [{ ...own, restartedAt }];
      if (!(await links.changeMembers(table, table.replication, members))) return false;
    }
    return true;
  }
}
