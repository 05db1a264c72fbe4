import { ownMember, recordWith, type Table } from '../../../state/controller/index.ts';
import { feedsOf, feedsOfTable } from '../../regions/index.ts';
import type { JobContext } from '../job-context.ts';
import type { LocalNode } from '../local-node.ts';

const RETRY_MS = 200;

/**
 * A region that starts as a whole cannot know whether its disks are recent copies, which lack changes that it has confirmed or sent. It
 * therefore raises `restartedAt` of its members, and its peers copy what it may have lost (U4). A restart of single nodes is none of the
 * region, since they find a leader of the controller.
 */
export class RestartAnnouncer {
  readonly #node: LocalNode;
  readonly #context: JobContext;
  /** Undefined until the node leads the controller, or can rely on another leader. */
  #pending: Set<Table['id']> | undefined;

  constructor(node: LocalNode, context: JobContext) {
    this.#node = node;
    this.#context = context;
  }

  /** Such a table must have no round, which would raise its `complete` over the lost changes. */
  isPending(table: Table['id']): boolean {
    return this.#pending?.has(table) ?? true;
  }

  run(): void {
    const { map, leadsController, followsController } = this.#node;
    const { runner } = this.#context;
    if (followsController && !this.#pending) runner.begin('follow', () => this.#follow());
    if (leadsController)
      this.#pending ??= new Set(Array.from(feedsOf(map).values(), ({ table }) => table.id));
    const pending = this.#pending;
    if (!pending?.size) return;
    // All are proposed at once, so that they are in the log before the commands of `#follow`.
    runner.begin('restart', () =>
      Promise.all(
        Array.from(pending, async (id) => {
          while (!(await this.#announce(id))) await runner.pause(RETRY_MS);
          pending.delete(id);
        }),
      ),
    );
  }

  /**
   * The leader may have just started, too, and die before it has announced that. A follower therefore relies on it only after two commands
   * that change nothing. The leader makes its announcements when it has applied the first, so that the second is committed after them.
   */
  async #follow(): Promise<void> {
    for (let count = 0; count < 2 && feedsOf(this.#node.map).size > 0; count++) {
      const outcome = await this.#context.controller.command({
        kind: 'advance-replicas',
        tables: [],
      });
      if (outcome?.kind !== 'done') return;
    }
    if (this.#node.followsController) this.#pending ??= new Set();
  }

  async #announce(id: Table['id']): Promise<boolean> {
    const { links, client } = this.#context;
    const table = recordWith(this.#node.map.tables, id);
    const own = table && ownMember(table);
    const [feed] = table ? feedsOfTable(table) : [];
    if (!own || !feed) return true;
    // A count would repeat the value of a start that the disks have forgotten.
    const restartedAt = Math.max((own.restartedAt ?? 0) + 1, Math.round(client.timeOfDay()));
    const outcome = await links.changeMembers(feed.table, feed.replication, [
      { ...own, restartedAt },
    ]);
    return outcome?.kind === 'done';
  }
}
