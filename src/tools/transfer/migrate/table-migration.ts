import { performance } from '../../../platform/timers/index.ts';
import { type ApiClient, errorSummary, pause } from '../../client/index.ts';
import { createTableInputOf, setSettings } from '../../tables/index.ts';
import { CapacityLimit } from '../capacity-limit.ts';
import type { Safeguard } from '../portable.ts';
import { type Cursor, hasItems, type Page, startOfScan } from '../reading.ts';
import { Table } from '../table.ts';
import { Census } from './census.ts';
import { addItems, areAlike, emptyFingerprint, type Fingerprint } from './fingerprint.ts';
import { Follower } from './follower.ts';
import { Indexes } from './indexes.ts';
import { type Items, Pair } from './pair.ts';
import { ensureSafeguards } from './safeguards.ts';
import {
  checkTarget,
  completeSettings,
  enabledStreamArn,
  enableStream,
  lacksSettings,
  readCapacityOf,
  startExpiry,
} from './schema.ts';
import { type Pass, State } from './state.ts';

const IDLE_MS = 50;
/** This often, the source is asked whether its stream is still the same. */
const CHECK_MS = 5_000;
/** The maximum number of differences that are rechecked, since items keep expiring in the source. */
const SUSPECTS_MAX = 10_000;
const RECHECKS = 3;
const EXAMPLES_MAX = 10;
/** By default, the reads take this share of the capacity of a table that has one. */
const READ_SHARE = 0.25;

export interface TableOptions {
  readonly from: ApiClient;
  readonly to: ApiClient;
  /** The directory of the table's state. */
  readonly directory: string;
  readonly segments: number;
  /** The read units a second for each table of the source. It may be infinite. */
  readonly readUnitsMax?: number | undefined;
  readonly enablesStream: boolean;
  /** Whether the target may have items, which are then replaced or deleted. */
  readonly overwrites: boolean;
  /** Whether to compare the tables and switch over, instead of following them until the stop. */
  readonly finishes: boolean;
  /** What the target need not get of the source. */
  readonly without?: readonly Safeguard[] | undefined;
  readonly stopping: AbortSignal;
  readonly notice: (message: string) => void;
  readonly onFailure: (error: unknown) => void;
}

export interface TableStatus {
  readonly table: string;
  /** `copied`: there is no stream to follow. `changing`: the source was written to during the comparison. */
  readonly phase:
    | 'copying'
    | 'repairing'
    | 'copied'
    | 'following'
    | 'comparing'
    | 'equal'
    | 'different'
    | 'changing'
    | 'switched';
  /** The items that the last scan has read. */
  readonly items: number;
  /** The changes that this process has replayed. */
  readonly changes: number;
  readonly spoolBytes: number;
  readonly lagSeconds: number | null;
  readonly differences: number;
  /** The keys of some of them. */
  readonly examples: readonly unknown[];
}

/**
 * Copies one table. The stream is followed from before the scan, and replayed after it. An item that has changed since then ends with its last
 * change, whichever version the scan has seen, and any other item is as the scan has seen it (M6).
 *
 * The switch does not rely on that. A consistent scan of the source finds each item in the target, and a scan of the target finds no other,
 * while nothing is replayed. So the target has every write that was acknowledged before this comparison. An exact stream also proves that
 * there was no write during it. Any other stream may hold back records for any number of pages, so a scan that repairs the target comes
 * first: if the comparison agrees with it, the tables were equal between the two. Such a stream then only serves as an alarm.
 */
export class TableMigration {
  readonly #pair: Pair;
  readonly #state: State;
  readonly #options: TableOptions;
  readonly #stream: string | undefined;
  readonly #follower: Follower | undefined;
  #phase: TableStatus['phase'] = 'copying';
  #items = 0;
  #differences = 0;
  #suspects: string[] = [];
  /** The number of writes that the follower had read when the comparison began. */
  #writesBefore: number | undefined;
  /** The fingerprint of the items that the comparison has read. */
  #fingerprint: Fingerprint | undefined;

  private constructor(pair: Pair, state: State, options: TableOptions) {
    this.#pair = pair;
    this.#state = state;
    this.#options = options;
    this.#stream = enabledStreamArn(pair.source);
    if (state.saved.isSwitched) this.#phase = 'switched';
    else if (this.#stream !== undefined)
      this.#follower = new Follower(pair, state, {
        ...options,
        onGap: (reason) => {
          // Any write may be in the gap.
          this.#writesBefore = undefined;
          this.#repairAfter(reason);
        },
      });
  }

  /** Creates or checks the table of the target, and finds the state of an earlier run. */
  static async prepare(name: string, options: TableOptions): Promise<TableMigration> {
    const { from, to, directory, notice, segments } = options;
    let source = await Table.find(from, name);
    if (!source) throw new Error('the source has no such table');
    let target = await Table.find(to, name);
    let saved = await State.load(directory);
    if (saved && (!source.is(saved.source) || !target?.is(saved.target)))
      throw new Error(
        `${directory} is the state of other tables of this name: delete it, or name another --state`,
      );
    if (target && saved?.isSwitching) await setSettings(to, name, { ttl: undefined });
    if (target && !saved?.isSwitched) await checkTarget(source, target);
    if (!saved || !target) {
      const isFilled = target !== undefined && (await hasItems(target));
      if (isFilled && !options.overwrites)
        throw new Error(
          'the table of the target has items: add --overwrite to replace and delete them',
        );
      target ??= await Table.create(to, createTableInputOf(source.description));
      const kind = isFilled ? 'repair' : 'copy';
      saved = State.fresh(source.identity, target.identity, {
        kind,
        cursors: startOfScan(segments),
        items: 0,
      });
    }
    // What would prevent the switch is told at once: as a notice while there is time, and as an error before the long comparison.
    // Indexes are only told, since the migration may have deleted some that it will build again.
    if (!saved.isSwitched)
      for (const one of wanted(['tags', 'encryption', 'replicas', 'indexes'], options))
        await ensureSafeguards([one], source, target).catch((error: unknown) => {
          if (options.finishes && one !== 'indexes') throw error;
          notice(errorSummary(error));
        });
    if (options.finishes) await ensureSafeguards(wanted(['recovery'], options), source, target);
    if (options.enablesStream && !saved.isSwitched && enabledStreamArn(source) === undefined)
      source = await enableStream(source, 'NEW_IMAGE');
    const state = await State.open(directory, saved);
    const indexes = new Indexes(target, state, notice);
    const pair = new Pair(source, target, indexes, readLimitOf(source, options));
    return new TableMigration(pair, state, options);
  }

  get status(): TableStatus {
    const { saved, spool } = this.#state;
    return {
      table: this.#pair.source.name,
      phase: this.#phase,
      items: this.#items,
      changes: this.#follower?.changes ?? 0,
      spoolBytes: spool.end - saved.replayed,
      lagSeconds: this.#phase === 'following' ? (this.#follower?.lagSeconds ?? null) : null,
      differences: this.#differences,
      examples: this.#suspects.slice(0, EXAMPLES_MAX).map((key): unknown => JSON.parse(key)),
    };
  }

  /** Begins to follow the stream, and makes the first scan. */
  async copy(): Promise<void> {
    const { saved } = this.#state;
    if (saved.isSwitched)
      return this.#options.notice(
        'an earlier run has switched it, so that nothing is copied; to begin again, add --overwrite and another --state',
      );
    const hasBegun = !saved.pass || saved.pass.items > 0 || saved.pass.kind === 'prune';
    if (saved.stream !== this.#stream) {
      // Even before the first item, the spool may have changes, and empty segments may be done.
      this.#repairAfter(
        hasBegun ? 'the stream of the source is not the one that was followed' : undefined,
      );
      [saved.stream, saved.start, saved.shards] = [this.#stream, undefined, {}];
    } else if (!this.#follower && !saved.pass) this.#repairAfter('the table has no stream');
    else if (saved.isSwitching) this.#repairAfter('the last switch has failed');
    saved.isSwitching = undefined;
    if (!this.#follower)
      this.#options.notice(
        'the table has no stream, so that later changes are only copied by another run',
      );
    if (this.#stream !== undefined)
      await this.#follower?.start(this.#stream, this.#options.stopping);
    await this.#state.save();
    await this.#makePasses();
  }

  /** Replays changes until the signal is aborted. */
  async follow(until: AbortSignal): Promise<void> {
    if (!this.#follower) return this.#pair.indexes.rebuildAll();
    for (let checkedAt = performance.now(); !until.aborted; ) {
      if (!(await this.#work())) await pause(IDLE_MS, until);
      if (performance.now() - checkedAt < CHECK_MS) continue;
      await this.#checkStream();
      await this.#pair.indexes.rebuild();
      checkedAt = performance.now();
    }
  }

  /** Catches up and compares all items. The source should take no more writes. */
  async compare(): Promise<void> {
    const { source, target } = this.#pair;
    const { isSwitched, fingerprint: atSwitch } = this.#state.saved;
    if (atSwitch) return this.#checkUnchanged(atSwitch);
    // 0.2.0 saved the switch before it gave the target its settings. If some are missing, that run has failed.
    if (isSwitched && !(await lacksSettings(source, target))) return;
    await this.#catchUp();
    if (this.#follower && !this.#follower.isExact) {
      this.#follower.readsSource = true;
      this.#repairAfter(undefined);
      await this.#makePasses();
    }
    await this.#pair.indexes.rebuildAll();
    this.#writesBefore = this.#follower?.writes;
    this.#phase = 'comparing';
    this.#items = 0;
    const fingerprint = emptyFingerprint(await source.timeToLive());
    const census = new Census();
    for (const kind of ['repair', 'prune'] as const) {
      for await (const page of this.#pagesOf(kind, startOfScan(this.#options.segments), census)) {
        const wrong = await this.#wrongIn(kind, page, census);
        for (const key of wrong.keys())
          if (++this.#differences <= SUSPECTS_MAX) this.#suspects.push(key);
        if (kind === 'prune') continue;
        this.#items += page.items.length;
        addItems(fingerprint, page.items);
      }
    }
    this.#fingerprint = fingerprint;
    const items = this.#items;
    for (let round = 0; round === 0 || (round < RECHECKS && this.#suspects.length > 0); round++) {
      await this.#catchUp();
      const left = await this.#pair.stillDiffering(this.#suspects);
      this.#differences -= this.#suspects.length - left.length;
      this.#suspects = left;
    }
    await this.#checkStream();
    this.#items = items;
    if (this.#follower?.writes !== this.#writesBefore) this.#phase = 'changing';
    else this.#phase = this.#differences > 0 ? 'different' : 'equal';
    if (this.#phase !== 'different') return;
    if (isSwitched) throw new Error('an earlier switch has failed, and the tables differ now');
    this.#repairAfter(undefined);
  }

  /** Looks for writes since the table was found equal, which is long ago if other tables are larger. */
  async confirm(): Promise<void> {
    if (this.#phase !== 'equal') return;
    await this.#catchUp();
    await this.#checkStream();
    if (this.#follower?.writes !== this.#writesBefore) this.#phase = 'changing';
  }

  async copySettings(): Promise<void> {
    await this.#follower?.stop();
    await this.#pair.indexes.rebuildAll();
    await this.#pair.target.checkSame();
    await this.#ensure('indexes');
    await completeSettings(this.#pair.source, this.#pair.target).catch(failSettings);
  }

  async startExpiry(): Promise<void> {
    const { saved } = this.#state;
    if (!saved.isSwitched) saved.isSwitching = true;
    await this.#state.save();
    await startExpiry(this.#pair.source, this.#pair.target).catch(failSettings);
  }

  /** This is the last call of the target, since a policy may deny the migration anything. */
  copyPolicy(): Promise<void> {
    return this.#ensure('policy');
  }

  /** From now on the target is the table that counts, and no run writes items to it. */
  async switchOver(): Promise<void> {
    const { saved, spool } = this.#state;
    saved.fingerprint ??= this.#fingerprint;
    saved.isSwitching = undefined;
    Object.assign(saved, { isSwitched: true, pass: undefined, replayed: spool.end });
    await this.#state.save();
    await spool.remove();
    this.#phase = 'switched';
  }

  save(): Promise<void> {
    return this.#state.save();
  }

  async close(): Promise<void> {
    await this.#follower?.stop();
    try {
      await this.#state.save();
    } finally {
      await this.#state.spool.close();
    }
  }

  #ensure(name: Safeguard): Promise<void> {
    const { source, target } = this.#pair;
    return ensureSafeguards(wanted([name], this.#options), source, target).catch(failSettings);
  }

  /** The run that has switched may have been killed before it could say so, and the application may have gone on with the source. */
  async #checkUnchanged(fingerprint: Fingerprint): Promise<void> {
    const now = { ...fingerprint, hashes: {} };
    for await (const { items } of this.#pair.itemsOfSource(startOfScan(this.#options.segments)))
      addItems(now, items);
    if (!areAlike(fingerprint, now))
      throw new Error(
        'the source has changed since the switch, and the target lacks these changes',
      );
  }

  async #catchUp(): Promise<void> {
    const { saved } = this.#state;
    const position = (await this.#follower?.mark()) ?? 0;
    while (saved.pass || saved.replayed < position) await this.#work();
  }

  /** Resolves with false if there was nothing to do. */
  async #work(): Promise<boolean> {
    const { saved, spool } = this.#state;
    this.#options.stopping.throwIfAborted();
    if (saved.pass) await this.#makePasses();
    else if (saved.replayed < spool.end) await this.#follower?.replay();
    else return false;
    return true;
  }

  async #makePasses(): Promise<void> {
    const { saved } = this.#state;
    let census = new Census();
    for (let pass = saved.pass; pass; pass = saved.pass) {
      if (pass.kind !== 'prune') census = new Census();
      this.#phase = pass.kind === 'copy' ? 'copying' : 'repairing';
      for await (const page of this.#pagesOf(pass.kind, pass.cursors, census)) {
        if (saved.pass !== pass) break;
        // A crash after the first write must not look like one before it.
        const isFirst = pass.items === 0 && page.items.length > 0;
        pass.items += page.items.length;
        if (isFirst) await this.#state.save();
        await this.#pair.write(await this.#wrongIn(pass.kind, page, census));
        pass.cursors[page.segment] = page.next;
        if (pass.kind !== 'prune') this.#items = pass.items;
      }
      if (saved.pass === pass)
        saved.pass = pass.kind === 'repair' ? this.#newPass('prune') : undefined;
    }
    await this.#pair.target.checkSame();
    await this.#state.save();
    this.#phase = this.#follower ? 'following' : 'copied';
  }

  /** A `prune` completes the census that the `repair` before it has begun, and has no pages if that shows no surplus. */
  async *#pagesOf(
    kind: Pass['kind'],
    cursors: readonly Cursor[],
    census: Census,
  ): AsyncGenerator<Page> {
    const pair = this.#pair;
    if (kind !== 'prune') return yield* pair.itemsOfSource(cursors);
    for await (const { items } of pair.keysOfTarget(startOfScan(cursors.length)))
      for (const key of pair.byKey(items).keys()) census.addOfTarget(key);
    if (census.hasSuspects) yield* pair.keysOfTarget(cursors);
  }

  /** The corrections that the target needs for this page. */
  async #wrongIn(kind: Pass['kind'], page: Page, census: Census): Promise<Items> {
    const items = this.#pair.byKey(page.items);
    if (kind === 'copy') return items;
    const keys = [...items.keys()];
    if (kind === 'prune') return this.#pair.extra(keys.filter((key) => census.isSuspect(key)));
    const differing = await this.#pair.differing(items);
    // A pass is about to write the items that differ, and a comparison is not.
    for (const key of keys)
      if (this.#phase !== 'comparing' || !differing.has(key)) census.addShared(key);
    return differing;
  }

  /** The changes in the spool are dropped: a later change of the same item may be in the gap, and the scan sees them all. */
  #repairAfter(reason: string | undefined): void {
    const { saved, spool } = this.#state;
    const isUntouched = saved.pass?.kind === 'copy' && saved.pass.items === 0;
    if (reason !== undefined && !isUntouched)
      this.#options.notice(`${reason}: comparing all items to find the changes`);
    saved.pass = this.#newPass(isUntouched ? 'copy' : 'repair');
    saved.replayed = spool.end;
  }

  #newPass(kind: Pass['kind']): Pass {
    return { kind, cursors: startOfScan(this.#options.segments), items: 0 };
  }

  async #checkStream(): Promise<void> {
    const { source, target } = this.#pair;
    await target.checkSame();
    const now = await Table.find(source.client, source.name);
    if (!now?.is(source.identity)) throw new Error('the table of the source was deleted');
    if (this.#follower && enabledStreamArn(now) !== this.#stream)
      throw new Error('the stream of the source was disabled: the next run compares all items');
  }
}

function wanted(names: readonly Safeguard[], { without = [] }: TableOptions): Safeguard[] {
  return names.filter((name) => !without.includes(name));
}

function failSettings(error: unknown): never {
  throw new Error(
    `not switched, since the target has not got all settings: ${errorSummary(error)}`,
  );
}

function readLimitOf(
  source: Table,
  { readUnitsMax, stopping, notice }: TableOptions,
): CapacityLimit | undefined {
  const capacity = readCapacityOf(source) ?? Number.POSITIVE_INFINITY;
  const units = readUnitsMax ?? READ_SHARE * capacity;
  if (units === Number.POSITIVE_INFINITY) return undefined;
  if (readUnitsMax === undefined)
    notice(`using ${units} of its ${capacity} read units a second; --max-read-units changes that`);
  return new CapacityLimit(units, stopping);
}
