import { utf8 } from '../../../base/bytes/index.ts';
import { StoreError } from '../../../base/ports/index.ts';
import { probesFolder } from '../../backups/index.ts';
import { JobBase } from '../job-base.ts';
import type { JobContext } from '../job-context.ts';
import type { LocalNode } from '../local-node.ts';

/** The store is polled more often while something is wrong, but not for ever. */
const PROBE_MS = 60_000;
const QUICK_PROBES = 10;

/**
 * Writes a file for this node to the backup store once a minute, and looks for those of the others. This shows a store that is unavailable
 * before a backup needs it, and a directory that is not mounted or that the nodes do not share. It also keeps the cluster's claim while no other job uses the
 * store.
 */
export class StoreProbe extends JobBase {
  #probeAt = 0;
  #wasAbsent = false;
  #quickProbes = QUICK_PROBES;
  /** Callers share a probe, so that a store which never answers gathers no calls. */
  #running: Promise<void> | undefined;

  constructor(node: LocalNode, context: JobContext) {
    super(node, context);
    node.archiveTasks.probeStore = async () => {
      if (!context.backups.hasStore) return false;
      await this.#probeOnce();
      return node.monitor.backups.store?.error === null;
    };
  }

  run(changed?: unknown): void {
    const { backups, claim, clock, runner } = this.context;
    if (claim.isDue()) runner.begin('claim', () => claim.keep());
    if (changed || !backups.hasStore || this.node.map.number === 0) return;
    // Other work has found the store gone or back. The files of the nodes also decide whether an empty store is a new one.
    const isAbsent = backups.store.absence !== undefined;
    if (isAbsent !== this.#wasAbsent || clock.monotonic() >= this.#probeAt)
      runner.begin('probe', () => this.#probeOnce());
  }

  #probeOnce(): Promise<void> {
    this.#running ??= this.#probe().finally(() => {
      this.#running = undefined;
    });
    return this.#running;
  }

  async #probe(): Promise<void> {
    const { backups, clock, events } = this.context;
    const { map, record, monitor, clusterClock } = this.node;
    const store = backups.store.unguarded;
    const folder = probesFolder(map.clusterId);
    const before = monitor.backups.store;
    let { writtenAt = null } = before ?? {};
    let [checkedAt, error] = [clusterClock.now(), null as string | null];
    const found = new Set<string>();
    try {
      await store.put(`${folder}/${record.incarnation}`, utf8(`${record.name}\n`));
      checkedAt = clusterClock.now();
      writtenAt ??= checkedAt;
      for await (const name of store.list(folder)) found.add(name);
      await backups.store.confirm();
    } catch (thrown) {
      if (!(thrown instanceof StoreError)) throw thrown;
      error = thrown.message;
    }
    this.#wasAbsent = backups.store.absence !== undefined;
    const sees = map.nodes.flatMap(({ name, incarnation }) => (found.has(incarnation) ? name : []));
    monitor.backups.store = { location: store.location, checkedAt, writtenAt, sees, error };
    const subject = 'backup store';
    if (error !== null && !before?.error)
      events.record('store-failed', 'the backup store cannot be used', { detail: error, subject });
    if (error === null && before?.error)
      events.record('store-back', 'the backup store works again', { subject });
    this.#quickProbes = sees.length === map.nodes.length ? QUICK_PROBES : this.#quickProbes - 1;
    const isQuick = sees.length < map.nodes.length && this.#quickProbes > 0;
    this.#probeAt = clock.monotonic() + (isQuick ? 1_000 : PROBE_MS);
  }
}
