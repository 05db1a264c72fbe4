import { sleep } from '../harness/proc.ts';
import { giveUp } from '../harness/processes.ts';
import { type Cluster, poll } from '../systems/cluster.ts';
import { DEFINITION, keysOnlyIndexOn, stringAttributes } from '../systems/definitions.ts';

export const BUCKET = 'bench';
const RETRY_MS = 1000;
/** `Client` and `Cluster` put the status of a response after the name of the request. */
const REFUSED = /^\S+: 4\d\d (?!.*ThrottlingException)/;

interface Table {
  readonly TableStatus: string;
  readonly GlobalSecondaryIndexes?: readonly { readonly IndexName: string }[];
}

export const indexNameOf = (attribute: string) => `by-${attribute}`;

/** Repeats work until it succeeds, unless a node refuses it. A run of hours must not end with a timeout or a broken connection. */
export async function patiently<Result>(work: () => Promise<Result>): Promise<Result> {
  for (;;) {
    try {
      return await work();
    } catch (error) {
      if (!(error instanceof Error) || REFUSED.test(error.message)) throw error;
      console.log(`a request of the benchmark is repeated: ${error.message}`);
      await sleep(RETRY_MS);
    }
  }
}

/** Waits without a limit. */
export function waitUntil(
  what: string,
  isDone: () => Promise<boolean>,
  intervalMs?: number,
): Promise<void> {
  return poll(what, () => patiently(isDone), intervalMs, Number.POSITIVE_INFINITY);
}

/**
 * Works on whole tables through the first node, which is never replaced. Each method resolves when its work is complete. If that work has
 * already begun, it only waits, so that a run can be resumed.
 */
export class Operator {
  readonly #cluster: Cluster;
  readonly #items: number;
  readonly #pollMs: number | undefined;

  /** Every import and backup must have this number of items. */
  constructor(cluster: Cluster, items: number, pollMs?: number) {
    this.#cluster = cluster;
    this.#items = items;
    this.#pollMs = pollMs;
  }

  until(what: string, isDone: () => Promise<boolean>): Promise<void> {
    return waitUntil(what, isDone, this.#pollMs);
  }

  async createTable(TableName: string): Promise<void> {
    await this.#unlessItExists(TableName, 'CreateTable', { TableName, ...DEFINITION });
  }

  /** An import that fails leaves no table, so that the next call begins a new one. */
  async importTable(TableName: string, S3Bucket = BUCKET, S3KeyPrefix?: string): Promise<void> {
    await this.#unlessItExists(TableName, 'ImportTable', {
      S3BucketSource: { S3Bucket, S3KeyPrefix },
      InputFormat: 'DYNAMODB_JSON',
      InputCompressionType: 'GZIP',
      TableCreationParameters: { TableName, ...DEFINITION },
    });
    type Listed = {
      ImportSummaryList: { ImportArn: string; TableArn: string; StartTime: number }[];
    };
    type Described = { ImportTableDescription: Record<string, unknown> };
    await this.until('the import ends', async () => {
      const [newest] = (await this.#ask<Listed>('ListImports', {})).ImportSummaryList.filter(
        ({ TableArn }) => TableArn.endsWith(`/${TableName}`),
      ).sort((a, b) => b.StartTime - a.StartTime);
      const { ImportArn } = newest ?? giveUp(`no import of ${TableName} is listed`);
      const state = (await this.#ask<Described>('DescribeImport', { ImportArn }))
        .ImportTableDescription;
      if (state['ImportStatus'] === 'IN_PROGRESS') return false;
      if (state['ImportStatus'] !== 'COMPLETED' || state['ImportedItemCount'] !== this.#items)
        giveUp(`the import failed: ${JSON.stringify(state)}`);
      return true;
    });
  }

  /** Adds a global index of keys only. */
  async addIndex(TableName: string, attribute: string): Promise<void> {
    const IndexName = indexNameOf(attribute);
    await patiently(async () => {
      const indexes = (await this.#describe(TableName))?.GlobalSecondaryIndexes;
      if (indexes?.some((index) => index.IndexName === IndexName)) return;
      await this.#ask('UpdateTable', {
        TableName,
        AttributeDefinitions: stringAttributes(attribute),
        GlobalSecondaryIndexUpdates: [{ Create: keysOnlyIndexOn(attribute) }],
      });
    });
    await this.#untilActive(TableName);
  }

  /** The backup gets the name of its table. */
  async backUp(TableName: string): Promise<void> {
    type Created = { BackupDetails: { BackupArn: string } };
    type Described = {
      BackupDescription: {
        BackupDetails: { BackupStatus: string };
        SourceTableDetails: { ItemCount: number };
      };
    };
    const BackupArn = await patiently(
      async () =>
        (await this.#backupOf(TableName)) ??
        (await this.#ask<Created>('CreateBackup', { TableName, BackupName: TableName }))
          .BackupDetails.BackupArn,
    );
    await this.until('the backup is available', async () => {
      const { BackupDescription } = await this.#ask<Described>('DescribeBackup', { BackupArn });
      const { BackupDetails, SourceTableDetails } = BackupDescription;
      if (BackupDetails.BackupStatus === 'CREATING') return false;
      if (
        BackupDetails.BackupStatus !== 'AVAILABLE' ||
        SourceTableDetails.ItemCount !== this.#items
      )
        giveUp(`the backup failed: ${JSON.stringify(BackupDescription)}`);
      return true;
    });
  }

  async restore(source: string, TargetTableName: string): Promise<void> {
    const BackupArn = await patiently(() => this.#backupOf(source));
    await this.#unlessItExists(TargetTableName, 'RestoreTableFromBackup', {
      BackupArn,
      TargetTableName,
    });
  }

  /** Resolves when all nodes have freed the space of the table, too. */
  async deleteTable(TableName: string): Promise<void> {
    const began = performance.now();
    await this.until(`${TableName} is deleted`, async () => {
      const table = await this.#describe(TableName);
      if (table && table.TableStatus !== 'DELETING') await this.#ask('DeleteTable', { TableName });
      return !table;
    });
    const seconds = (performance.now() - began) / 1000;
    console.log(`the name ${TableName} was free after ${seconds.toFixed(1)} s`);
    await this.until(`the space of ${TableName} is free`, async () => {
      const { nodes, totals } = await this.#cluster.status('limit=0');
      return totals.changing === 0 && !nodes.some(({ recordsToDelete }) => recordsToDelete);
    });
  }

  /** The node keeps running without replicas. */
  async drain(node: string): Promise<void> {
    await patiently(() => this.#cluster.command({ kind: 'drain-node', node }));
    await this.until(`${node} is drained`, async () => {
      const { nodes, totals } = await this.#cluster.status('limit=0');
      return nodes.find(({ name }) => name === node)?.drain?.groups === 0 && totals.changing === 0;
    });
  }

  #ask<Body>(operation: string, content: object): Promise<Body> {
    return this.#cluster.client.ask<Body>(operation, content, 0);
  }

  async #describe(TableName: string): Promise<Table | undefined> {
    try {
      return (await this.#ask<{ Table: Table }>('DescribeTable', { TableName })).Table;
    } catch (error) {
      if (String(error).includes('ResourceNotFoundException')) return undefined;
      throw error;
    }
  }

  async #backupOf(TableName: string): Promise<string | undefined> {
    type Listed = { BackupSummaries: { BackupArn: string }[] };
    return (await this.#ask<Listed>('ListBackups', { TableName })).BackupSummaries[0]?.BackupArn;
  }

  /** Sends a request that makes a table, and waits for that table. */
  async #unlessItExists(name: string, operation: string, content: object): Promise<void> {
    await patiently(async () => (await this.#describe(name)) ?? this.#ask(operation, content));
    await this.#untilActive(name);
  }

  #untilActive(name: string): Promise<void> {
    return this.until(`${name} is active`, async () => {
      const table =
        (await this.#describe(name)) ?? giveUp(`${name} is gone, since its job has failed`);
      return !/Status":"(CREAT|UPDAT|DELET)ING"/.test(JSON.stringify(table));
    });
  }
}
