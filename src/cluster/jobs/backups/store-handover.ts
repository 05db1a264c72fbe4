import { wait } from '../../../base/ports/index.ts';
import {
  type ClusterMap,
  controllerNodesOf,
  lookupOf,
  type NodeName,
  recordWith,
  replicaNodesOf,
} from '../../../state/controller/index.ts';
import { JobBase } from '../job-base.ts';
import { STALLED_MS } from './store-waits.ts';

/** A mount that comes a moment late, or a store that stalls once, must not move leaders. */
const HANDOVER_AFTER_MS = 4 * STALLED_MS;
/** The interval at which a node that stands aside asks again whether that helps. */
const REVIEW_MS = 2 * STALLED_MS;
const PARTNERS_MAX = 4;

/**
 * Only the leader of a group copies and loads its shards, and only that of the controller advances the archives. If such work waits for the
 * store on this node, while other members can use the store, the node lets them lead until the work is done or its store is back (P21). If
 * the store fails for all of them, no leader changes.
 */
export class StoreHandover extends JobBase {
  #dueAt: number | undefined;

  run(changed?: unknown): void {
    if (changed) return;
    const { clock, runner } = this.context;
    const waits = this.node.monitor.backups.waits();
    const holdsUpShards = waits.some(({ kind }) => kind === 'backup' || kind === 'restore');
    if (!holdsUpShards && !this.#holdsUpArchives()) {
      this.#dueAt = undefined;
      return;
    }
    this.#dueAt ??= clock.monotonic() + HANDOVER_AFTER_MS;
    if (clock.monotonic() >= this.#dueAt) runner.begin('handover', () => this.#standAside());
  }

  #holdsUpArchives(): boolean {
    const { leadsController, monitor, map } = this.node;
    return leadsController && Boolean(monitor.backups.store?.error) && hasArchives(map);
  }

  async #standAside(): Promise<void> {
    const { clock, runner, events } = this.context;
    this.#dueAt = clock.monotonic() + HANDOVER_AFTER_MS;
    const partners = this.#partners();
    // The controller would return to this node with its other groups.
    const isArchiver = this.node.leadsController;
    const hasWork = (map: ClusterMap) => hasShardWork(map) || (isArchiver && hasArchives(map));
    if (!(await this.#helps(partners))) return;
    events.record(
      'store-handover',
      'transferring leadership: this node cannot use the backup store',
    );
    await this.node.whileAside(async () => {
      do await runner.pause(REVIEW_MS);
      while (hasWork(this.node.map) && (await this.#helps(partners)));
    });
  }

  /** Some other members of the groups that this node leads. */
  #partners(): readonly NodeName[] {
    const { map, record, leadsController } = this.node;
    const groups = [...this.node.led()].flatMap(({ id }) => recordWith(map.groups, id) ?? []);
    const controllers = leadsController ? controllerNodesOf(map) : [];
    const names = [...new Set([...controllers, ...groups.flatMap(replicaNodesOf)])];
    return names.filter((name) => name !== record.name).slice(0, PARTNERS_MAX);
  }

  async #helps(partners: readonly NodeName[]): Promise<boolean> {
    const { archiveTasks } = this.node;
    const answers = await Promise.all(partners.map((name) => archiveTasks.askForStore(name)));
    if (!answers.includes(true)) return false;
    const silence = wait(this.context.clock, STALLED_MS).then(() => false);
    return !(await Promise.race([archiveTasks.probeStore(), silence]));
  }
}

function hasArchives({ tables }: ClusterMap): boolean {
  return tables.some(({ archive }) => archive);
}

function hasShardWork({ tables }: ClusterMap): boolean {
  return lookupOf(tables)
    .changing()
    .some(({ copies, restore }) => restore !== undefined || (copies?.length ?? 0) > 0);
}
