import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { setTimeout } from 'node:timers/promises';
import type { BackupStore } from '../../../base/ports/index.ts';
import { type Backups, restoredSpec, type TableSnapshot } from '../../../cluster/backups/index.ts';
import { nodeRandom } from '../../../platform/system/index.ts';
import { newMasterKey } from '../../../server/auth/index.ts';
import { type LocalNode, layOut } from '../../../server/library/index.ts';
import { type Server, startServer } from '../../../server/startup/index.ts';
import { recordWith } from '../../../state/controller/index.ts';
import type { ApiClient } from '../../../tools/client/index.ts';
import { localClient } from '../../../tools/tables/index.ts';
import { fail } from '../../output/fail.ts';
import { printError } from '../../output/print.ts';
import { ItemsDigest } from './digest.ts';

const MEMORY_BYTES = 512 * 1024 * 1024;
const POLL_MS = 50;
/** A restore is aborted after this long without progress, as when the store is unreachable. Milliseconds. */
const STALLED_MS_MAX = 10 * 60_000;
/** A disk that counts as full for this long does not only wait for a flush. */
const FULL_MS_MAX = 10_000;

interface Page {
  readonly Items: readonly unknown[];
}

/** A cluster of one node in this process, which has one restored table at a time. */
export class ScratchCluster {
  readonly #server: Server;
  readonly #api: ApiClient;
  #tables = 0;

  private constructor(server: Server) {
    this.#server = server;
    this.#api = localClient(server.send);
  }

  /** `files` has the node's data and its master key. */
  static async start(files: string, backupStore: BackupStore): Promise<ScratchCluster> {
    const [{ name, http, peer }] = (await layOut(1, undefined, undefined)) as [LocalNode];
    // Other users of the machine can reach loopback, so the API needs a key that nobody else has, and no port for peers is opened.
    const masterKey = join(files, 'master.key');
    await writeFile(masterKey, newMasterKey(nodeRandom), { mode: 0o600 });
    const server = await startServer({
      name,
      directory: join(files, name),
      http,
      peer,
      admin: undefined,
      zone: 'default',
      initialCluster: [{ name, address: peer }],
      auth: true,
      masterKey,
      wrapNetwork: (network) => ({
        resolve: (address, done) => network.resolve(address, done),
        watchName: (address) => network.watchName(address),
        connect: (address, handler) => network.connect(address, handler),
        listen: async (address) => ({ address, close: async () => {} }),
      }),
      backupStore,
      memoryLimit: MEMORY_BYTES,
      notice: () => {},
      warn: (message) => printError(`scratch cluster: ${message}`),
      refuse: fail,
      fatal: (error) => fail(`the scratch cluster has failed: ${String(error)}`),
    });
    await server.node.whenReady();
    return new ScratchCluster(server);
  }

  get backups(): Backups {
    return this.#server.backups;
  }

  /** Restores a table with its indexes, reads it, and deletes it. Resolves with the reason if it does not become ACTIVE. */
  async restored(snapshot: TableSnapshot): Promise<ItemsDigest | string> {
    const TableName = `drill-${++this.#tables}`;
    const { id } = await this.backups.restore(
      snapshot,
      restoredSpec(snapshot.definition, TableName),
    );
    const failure = await this.#whenActive(id, TableName);
    const result = failure ?? (await this.#scan(TableName));
    const exists = () => recordWith(this.#server.node.map.tables, id) !== undefined;
    if (exists())
      await this.#api.call('DeleteTable', { TableName }).catch((error: unknown) => {
        if (failure === undefined) throw error;
      });
    return result;
  }

  stop(): Promise<void> {
    return this.#server.stop();
  }

  async #whenActive(id: number, name: string): Promise<string | undefined> {
    let [progress, progressAt] = ['', performance.now()];
    let roomAt = progressAt;
    for (; ; await setTimeout(POLL_MS)) {
      const { tables, backups } = await this.backups.map();
      const table = recordWith(tables, id);
      const failure = backups?.failures.find((one) => one.name === name);
      if (failure || !table) return failure?.reason ?? 'the table is gone';
      if (table.status === 'ACTIVE') return undefined;
      const now = JSON.stringify([table.restore?.loaded, table.spec.globalIndexes]);
      if (now !== progress) [progress, progressAt] = [now, performance.now()];
      if (!this.#server.node.diskSpace.isFull) roomAt = performance.now();
      if (performance.now() - roomAt > FULL_MS_MAX)
        return 'the scratch directory has no room for it: give a larger one with --scratch';
      if (performance.now() - progressAt > STALLED_MS_MAX)
        return `the restore has made no progress for ${STALLED_MS_MAX / 60_000} minutes`;
    }
  }

  async #scan(TableName: string): Promise<ItemsDigest> {
    const digest = new ItemsDigest();
    for await (const page of this.#api.pages<Page>('Scan', { TableName, ConsistentRead: true }))
      for (const item of page.Items) digest.add(item);
    return digest;
  }
}
