import { crc32c, utf8 } from '../../../base/bytes/index.ts';
import type { BucketTerms } from '../../../base/ports/index.ts';
import type { TransferJob, TransferKind } from '../../../state/controller/index.ts';
import { Folder, type StoreAccess, unlessDamaged } from '../folder.ts';
import { TRANSFERS } from '../format.ts';
import type { InputFormat, OutputFormat } from '../transfer-ports.ts';
import type { ExportFilter, ExportView } from './export-rows.ts';

// The documents of exports and imports in the backup store, as docs/internals/backups.md describes them.

/** The objects that a job reads, or the beginning of the keys that it writes. These go on with the job's id. */
export interface BucketPlace {
  readonly bucket: string;
  readonly terms?: BucketTerms | undefined;
  readonly prefix: string;
}

export interface ExportPlan extends BucketPlace {
  readonly kind: 'export';
  readonly format: OutputFormat;
  /** The id of the table's archive, and the instant of the export in microseconds since the Unix epoch. A full export ends just before it. */
  readonly archive: number;
  readonly stamp: number;
  /** Set for an incremental export. It has the changes from the timestamp `from` to `stamp`, both included. */
  readonly changes?: { readonly from: number; readonly view: ExportView } | undefined;
  readonly filter?: ExportFilter | undefined;
  /** The members of `manifest-summary.json` that follow from the request. */
  readonly summary: { readonly tableArn: string } & Readonly<Record<string, unknown>>;
}

export interface ImportPlan extends InputFormat, BucketPlace {
  readonly kind: 'import';
}

export interface BulkPlan extends InputFormat, BucketPlace {
  readonly kind: 'bulk-put';
  readonly output: BucketPlace;
  /** The folders of the reports that were asked for. */
  readonly reports: readonly ('errors' | 'condition-check-failures')[];
  readonly unitsPerSecond: number | undefined;
}

export interface TransferRequest {
  readonly token: string | undefined;
  /** The parameters of the API. Only the API reads them. */
  readonly parameters: object;
  readonly plan: ExportPlan | ImportPlan | BulkPlan;
}

/** An export or an import in any state. It is the record in the store when the job has ended. */
export interface Transfer {
  readonly job: TransferJob;
  /** Undefined if the store has lost it. */
  readonly request: TransferRequest | undefined;
}

/** The key prefix of an export's files. */
export function exportFolderOf({ prefix }: Pick<ExportPlan, 'prefix'>, id: string): string {
  return `${prefix}${id}/`;
}

/** The key prefix of an export's data files. As in DynamoDB, incremental exports share one folder. */
export function dataPrefixOf(plan: Pick<ExportPlan, 'prefix' | 'changes'>, id: string): string {
  return plan.changes ? `${plan.prefix}data/${id}-` : `${exportFolderOf(plan, id)}data/`;
}

/**
 * The name of a record contains the fields that listings and retried requests filter by, so that they read only the records they
 * need.
 */
export function recordNameOf(kind: TransferKind, id: string, tableName: string): string {
  return `${kind}.${id}.${crc32c(utf8(tableName)).toString(16)}`;
}

/** The folders of the backup store in which a cluster keeps its exports and imports. */
export class TransferFolders {
  readonly records: Folder;
  /** Contains a folder for each job, with its request, its checkpoints and its runs. */
  readonly work: Folder;
  readonly #access: StoreAccess;
  readonly #path: string;

  constructor(access: StoreAccess, clusterId: string) {
    this.#access = access;
    this.#path = `${TRANSFERS}/${clusterId}`;
    this.records = new Folder(access, `${this.#path}/records`);
    this.work = new Folder(access, `${this.#path}/work`);
  }

  workOf(id: string): Folder {
    return new Folder(this.#access, `${this.work.path}/${id}`);
  }

  /** The folder that lists the invalid rows of an import. */
  errorsOf(id: string): Folder {
    return new Folder(this.#access, `${this.#path}/errors/${id}`);
  }

  /** Undefined if the store has lost it. A caller with an old map may come after the job's folder is deleted, when only its record has it. */
  async requestOf({ kind, id, tableName, request }: TransferJob): Promise<Transfer['request']> {
    const found = await this.workOf(id).getDocument<TransferRequest>(request).catch(unlessDamaged);
    if (found) return found;
    const record = this.records.findRoot<Transfer>(recordNameOf(kind, id, tableName));
    return (await record.catch(unlessDamaged))?.request;
  }

  record(transfer: Transfer): Promise<void> {
    const { kind, id, tableName } = transfer.job;
    return this.records.putRoot(recordNameOf(kind, id, tableName), transfer);
  }

  /** The names of all records, with the fields parsed from them. */
  async recordNames(): Promise<
    { readonly name: string; readonly kind: string; readonly id: string }[]
  > {
    return (await this.records.sortedNames()).flatMap((name) => {
      const [, kind, id] =
        /^(export|import|bulk-put)\.(\d{14}-[\da-f]{8})\.[\da-f]+$/.exec(name) ?? [];
      return kind && id ? { name, kind, id } : [];
    });
  }
}
