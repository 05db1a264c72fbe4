/** The input of the sampling thread. It can be passed as `workerData`. */
export interface WatchdogData {
  readonly memory: SharedArrayBuffer;
  /** The fields that every log line of the process has. */
  readonly logFields: Readonly<Record<string, string>>;
}

export const IDLE = 0;
export const NO_TABLE = -1;
export const [GROUP, INDEX, TERM, TABLE] = [0, 1, 2, 3];

/** Table names are in a direct-mapped cache, so that entries of alternating tables copy nothing. */
const NAME_SLOTS = 256;
/** The table of a global index is named `table/index`, with up to 255 ASCII characters for each. */
const NAME_BYTES = 512;
const FIELDS_AT = 8;
const IDS_AT = FIELDS_AT + 4 * 8;
const NAMES_AT = IDS_AT + NAME_SLOTS * 8;
export const MEMORY_BYTES = NAMES_AT + NAME_SLOTS * NAME_BYTES;

/** One thread's view of the record of the entry that is being applied. */
export class SharedEntry {
  /** One atomic word: `IDLE`, or a sequence number of the entry. The sampler negates the number when it reports the entry. */
  readonly state: Int32Array;
  readonly fields: Float64Array;
  readonly #ids: Float64Array;
  readonly #names: Buffer;

  constructor(memory: SharedArrayBuffer) {
    this.state = new Int32Array(memory, 0, 1);
    this.fields = new Float64Array(memory, FIELDS_AT, 4);
    this.#ids = new Float64Array(memory, IDS_AT, NAME_SLOTS);
    this.#names = Buffer.from(memory, NAMES_AT);
  }

  /** The entry in the form of `--skip-entry`. */
  get name(): string {
    return this.fields.subarray(GROUP, TERM + 1).join(':');
  }

  /** The name of the table, or its id if the node's map does not have it. */
  get table(): string | undefined {
    const table = this.fields[TABLE] as number;
    if (table === NO_TABLE) return undefined;
    if (!this.hasName(table)) return `#${table}`;
    const slot = this.#slotOf(table);
    return slot.toString('latin1', 0, slot.indexOf(0));
  }

  hasName(table: number): boolean {
    return this.#ids[table % NAME_SLOTS] === table;
  }

  setName(table: number, name: string): void {
    const slot = this.#slotOf(table);
    slot[slot.write(name, 0, NAME_BYTES - 1, 'latin1')] = 0;
    this.#ids[table % NAME_SLOTS] = table;
  }

  #slotOf(table: number): Buffer {
    const start = (table % NAME_SLOTS) * NAME_BYTES;
    return this.#names.subarray(start, start + NAME_BYTES);
  }
}
