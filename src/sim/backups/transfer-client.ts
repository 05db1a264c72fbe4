import { defaultArn } from '../../api/dynamodb/index.ts';
import { utf8, utf8Text } from '../../base/bytes/index.ts';
import { transfersOf } from '../../state/controller/index.ts';
import { WALL_ORIGIN } from '../process.ts';
import type { SimRandom } from '../random.ts';
import type { SimStore } from '../store/sim-store.ts';
import type { World } from '../world.ts';
import { definitionFor, itemsText, LEDGER_TABLES, type LedgerItem } from './ledger.ts';

/** Resolves with the body of the response, or with undefined after any error. */
export type Ask = <Body>(
  operation: string,
  parameters: object,
  random: SimRandom,
) => Promise<Body | undefined>;

/** The items that the archive has of a table at a timestamp. Undefined: it does not have that time. */
export type ArchivedItems = (
  table: string,
  stamp: number,
) => Promise<readonly LedgerItem[] | undefined>;

/** The members of both kinds of description. */
interface Description {
  readonly ExportArn?: string;
  readonly ExportStatus?: string;
  readonly ExportTime?: number;
  readonly ItemCount?: number;
  readonly ImportArn?: string;
  readonly ErrorCount?: number;
  readonly ProcessedItemCount?: number;
  readonly ClientToken: string;
  readonly TableArn: string;
  readonly FailureCode?: string;
}

/** The files of an import, and the table that they describe. */
interface Upload {
  readonly items: readonly LedgerItem[];
  readonly rows: number;
  /** The object and the line of each bad row, in their order. */
  readonly badRows: readonly string[];
}

export const BUCKET = 'simulated';
const EXPORTS_MAX = 4;
const IMPORTS_MAX = 2;
/** An export may ask for a time that its archive then loses, or of an archive that a recovery ends. */
const EXCUSES = ['InvalidExportTime', 'PointInTimeRecoveryUnavailable', 'NodesLost'];

/**
 * Exports the tables of the ledger, and imports files with bad rows and repeated keys. Requests that are not answered are repeated with their
 * tokens. At rest, each export must equal the archive just before its time, and each imported table its files (P11, P12).
 */
export class TransferClient {
  readonly #world: World;
  readonly #store: SimStore;
  readonly #ask: Ask;
  readonly #uploads = new Map<string, Upload>();
  /** The ARN that was answered for each token. */
  readonly #begun = new Map<string, string>();
  #exports = 0;
  #unanswered:
    | {
        readonly operation: string;
        readonly parameters: { readonly ClientToken: string };
        attempts: number;
      }
    | undefined;

  constructor(world: World, store: SimStore, ask: Ask) {
    this.#world = world;
    this.#store = store;
    this.#ask = ask;
  }

  get isIdle(): boolean {
    return !this.#world.map || transfersOf(this.#world.map).jobs.length === 0;
  }

  async operate(random: SimRandom): Promise<void> {
    this.#unanswered ??= await this.#nextRequest(random);
    const request = this.#unanswered;
    if (!request) return;
    const answer = await this.#ask<Record<string, Description>>(
      request.operation,
      request.parameters,
      random,
    );
    const { ExportArn, ImportArn } = Object.values(answer ?? {})[0] ?? {};
    const arn = ExportArn ?? ImportArn;
    if (arn) this.#begun.set(request.parameters.ClientToken, arn);
    if (ExportArn) this.#exports++;
    if (arn || ++request.attempts === 3) this.#unanswered = undefined;
  }

  /** Calls `check` with a name, what to count, and the faults, for each export and import. */
  async checkAtRest(
    archived: ArchivedItems,
    check: (what: string, counted: string, faults: readonly string[]) => void,
    random: SimRandom,
  ): Promise<void> {
    const tokens = new Set<string>();
    for (const noun of ['Export', 'Import'] as const) {
      const list = await this.#ask<Record<string, readonly Description[]>>(
        `List${noun}s`,
        {},
        random,
      );
      if (!list || this.#store.hasLied) return;
      for (const { ExportArn, ImportArn } of Object.values(list)[0] ?? []) {
        const answer = await this.#ask<Record<string, Description>>(
          `Describe${noun}`,
          { ExportArn, ImportArn },
          random,
        );
        const [found] = Object.values(answer ?? {});
        if (!found) return;
        const arn = ExportArn ?? ImportArn ?? '';
        const { ClientToken: token, FailureCode: code = '' } = found;
        if (tokens.has(token) || (this.#begun.get(token) ?? arn) !== arn)
          check(arn, 'a token was used twice', [`[P12] the token ${token} has begun two jobs`]);
        tokens.add(token);
        const mayBeRefused = noun === 'Export' && this.#store.hasRefused;
        if (EXCUSES.includes(code) || (mayBeRefused && code === 'S3AccessDenied')) continue;
        if (noun === 'Export')
          check(arn, 'an export was compared', await this.#faultsOfExport(arn, found, archived));
        else check(arn, 'an import was compared', await this.#faultsOfImport(found, random));
      }
    }
    for (const [token, arn] of this.#begun)
      if (!tokens.has(token)) check(arn, 'a job was lost', ['[P12] it is not listed']);
  }

  async #faultsOfExport(
    arn: string,
    found: Description,
    archived: ArchivedItems,
  ): Promise<string[]> {
    if (found.ExportStatus !== 'COMPLETED')
      return [`[P8] it is ${found.ExportStatus}: ${found.FailureCode}`];
    const folder = `buckets/${BUCKET}/AWSDynamoDB/${arn.split('/').at(-1)}/data/`;
    const items = [...this.#store.plain.files]
      .flatMap(([name, bytes]) => (name.startsWith(folder) ? utf8Text(bytes).split('\n') : []))
      .flatMap((line) => (line ? (JSON.parse(line) as { Item: LedgerItem }).Item : []));
    const stamp = Math.round(1e6 * (found.ExportTime ?? 0));
    const table = found.TableArn.split('/')[1] ?? '';
    // The first timestamp of a window stands for the state before it.
    const expected = (await archived(table, stamp - 1)) ?? (await archived(table, stamp)) ?? items;
    const [one, other] = [items, expected].map(itemsText);
    if (one !== other) return [`[P11] it has ${one} instead of ${other}`];
    return found.ItemCount === items.length
      ? []
      : [`[P11] it counts ${found.ItemCount} of ${items.length} items`];
  }

  async #faultsOfImport(found: Description, random: SimRandom): Promise<string[]> {
    const { ClientToken: TableName, ErrorCount, ProcessedItemCount, FailureCode } = found;
    const { items, rows, badRows } = this.#uploads.get(TableName) as Upload;
    const errors = badRows.length;
    const code = errors > 0 ? 'ItemValidationError' : undefined;
    if (FailureCode !== code || ErrorCount !== errors || ProcessedItemCount !== rows)
      return [
        `[P11] it ends with ${FailureCode} after ${ErrorCount} of ${ProcessedItemCount} rows, and ${errors} of ${rows} are bad`,
      ];
    const listed = this.#listedRows(found.ImportArn?.split('/').at(-1) ?? '');
    if (listed.join() !== badRows.join())
      return [`[P11] it lists the bad rows ${listed.join()} instead of ${badRows.join()}`];
    const scanned = await this.#ask<{ Items: LedgerItem[] }>(
      'Scan',
      { TableName, ConsistentRead: true },
      random,
    );
    const [one, other] = [scanned?.Items ?? items, items].map(itemsText);
    return one === other ? [] : [`[P11] its table has ${one} instead of ${other}`];
  }

  #listedRows(id: string): string[] {
    return [...this.#store.plain.files]
      .filter(([name]) => name.includes(`/errors/${id}/`))
      .sort(([a], [b]) => (a < b ? -1 : 1))
      .flatMap(([, bytes]) => utf8Text(bytes).trimEnd().split('\n'))
      .map((text) => {
        const { object, line } = JSON.parse(text) as { object: string; line: number };
        return `${object}:${line}`;
      });
  }

  async #nextRequest(random: SimRandom) {
    if (this.#uploads.size < IMPORTS_MAX && random.once(4)) {
      const name = `imported-${this.#uploads.size}`;
      await this.#upload(name, random);
      const parameters = {
        ClientToken: name,
        S3BucketSource: { S3Bucket: BUCKET, S3KeyPrefix: `${name}/` },
        InputFormat: 'DYNAMODB_JSON',
        TableCreationParameters: { ...definitionFor(random.pick(LEDGER_TABLES)), TableName: name },
      };
      return { operation: 'ImportTable', parameters, attempts: 0 };
    }
    if (this.#exports >= EXPORTS_MAX || !random.once(2)) return undefined;
    const past = Math.floor(WALL_ORIGIN + this.#world.time.now - random.between(0, 2_000)) / 1000;
    const parameters = {
      ClientToken: `export-${random.below(2 ** 30)}`,
      TableArn: defaultArn(random.pick(LEDGER_TABLES)),
      S3Bucket: BUCKET,
      ExportTime: random.once(2) ? past : undefined,
    };
    return { operation: 'ExportTableToPointInTime', parameters, attempts: 0 };
  }

  async #upload(name: string, random: SimRandom): Promise<void> {
    const items = new Map<string, LedgerItem>();
    const badRows: string[] = [];
    let rows = 0;
    const badOnceIn = random.pick([20, 1_000]);
    for (let file = 0, files = 1 + random.below(8); file < files; file++) {
      const lines = Array.from({ length: random.pick([0, 5, 20, 80]) }, (_, i) => {
        const Item = { pk: { S: `key ${random.below(80)}` }, n: { N: `${++rows}` } };
        if (random.once(badOnceIn)) return `bad row ${badRows.push(`${name}/${file}:${i + 1}`)}\n`;
        items.set(Item.pk.S, Item);
        return `${JSON.stringify({ Item })}\n`;
      });
      await this.#store.plain.put(`buckets/${BUCKET}/${name}/${file}`, utf8(lines.join('')));
    }
    this.#uploads.set(name, { items: [...items.values()], rows, badRows });
  }
}
