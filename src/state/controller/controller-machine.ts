import { crc32c } from '../../base/bytes/index.ts';
import { invariant } from '../../base/invariant/index.ts';
import type { Reader, Write } from '../../storage/engine/index.ts';
import { hasRule } from '../rules/index.ts';
import { Answers } from './answers.ts';
import type { CopiedPart } from './backup-types.ts';
import { withArchives } from './backups/archives.ts';
import { CopiedParts } from './backups/copied-parts.ts';
import { withImports } from './backups/transfers.ts';
import { type Change, type ControllerState, refused } from './change.ts';
import {
  type CallReceipt,
  type ControllerCommand,
  type ControllerOutcome,
  decodeControllerCommand,
  encodeControllerCommand,
  encodeControllerOutcome,
} from './command.ts';
import { decide, levelRefusal } from './command-kinds.ts';
import { FinishedCalls } from './finished-calls.ts';
import { History } from './history.ts';
import { checksumOf } from './maps/checksum.ts';
import { EMPTY_MAP, type MapVersion } from './maps/map-version.ts';
import { RecentMaps } from './maps/recent-maps.ts';
import { StoredMap } from './maps/stored-map.ts';
import { readPages } from './maps/stored-pages.ts';
import { stateAfter } from './placement/steps.ts';
import { isRebuildCommand, REBUILDING, Rebuild } from './rebuild/rebuild.ts';
import { Receipts } from './receipts.ts';
import { recordWith } from './records.ts';
import { withSharedSettings } from './regions/shared-settings.ts';
import { keepsHashCoverage } from './tables/shard-list.ts';
import { withStreams } from './tables/streams.ts';
import { lookupOf } from './tables/table-lookup.ts';
import type { ClusterMap, ConfigNumber, Configuration, TableId } from './types.ts';

const EMPTY: ControllerState = {
  map: EMPTY_MAP,
  nextReplica: 1,
  nextTable: 1,
  nextShard: 1,
  nextGroup: 1,
};

/** The number of maps whose digests are kept, so that replicas can be compared while the map changes. */
const DIGESTS_KEPT = 32;

/** The state machine of the controller group. Each command and map determine the next map. */
export class ControllerMachine {
  /** Contains every map, even one that was replaced within a turn, since another node may have seen it. */
  readonly recent = new RecentMaps();
  #state: ControllerState = EMPTY;
  readonly #stored = new StoredMap();
  readonly #parts = new CopiedParts();
  readonly #history = new History();
  readonly #answers = new Answers();
  readonly #finished = new FinishedCalls();
  readonly #receipts = new Receipts();
  readonly #rebuild = new Rebuild();
  #awaitsRebuild = false;
  #versions: readonly MapVersion[] = [];

  get state(): ControllerState {
    return this.#state;
  }

  /** Whether the map is about to be replaced (C10). It may be outdated, so that no node must get it. */
  get isRebuilding(): boolean {
    return this.#awaitsRebuild || this.#rebuild.isInProgress;
  }

  /** The replica has been rescued, and `begin-recovery` follows the entries that it has not applied yet. */
  awaitRebuild(): void {
    this.#awaitsRebuild = true;
  }

  get map(): ClusterMap {
    return this.#state.map;
  }

  /** The latest maps whose digests are those of the state, oldest first. Every replica has the same digest for a number (S3). */
  get versions(): readonly MapVersion[] {
    return this.#versions;
  }

  restore(state: Reader): void {
    const pages = readPages(state);
    const stored = this.#stored.restore(state, pages);
    this.#state = EMPTY;
    this.#versions = [];
    if (stored) this.#take(stored);
    this.#parts.restore(pages);
    this.#history.restore(state);
    this.#answers.restore(state);
    this.#finished.restore(state);
    this.#receipts.restore(state);
    this.#rebuild.restore(state);
  }

  /** The parts of a copy, in the order of their hashes. Undefined if it has ended. */
  copiedParts(table: TableId, id: number): readonly CopiedPart[] | undefined {
    const copy = recordWith(this.map.tables, table)?.copies?.find((one) => one.id === id);
    return copy && this.#parts.partsOf(table, copy);
  }

  /** See `History.find`. `state` must be the state to which this machine has been applied. */
  configuration(number: ConfigNumber, state: Reader): Configuration | string {
    return this.#history.find(number, state);
  }

  /** This state machine has no state that exists only in memory. */
  cacheWrites(): readonly Write[] {
    return [];
  }

  /**
   * Returns the reason why a command cannot be applied, or undefined if it can (V6). The leader checks this before it proposes a
   * command, whichever node sent it, since an entry that no replica can apply would stop the controller.
   */
  mistakeIn(command: ControllerCommand): string | undefined {
    try {
      this.#decide(decodeControllerCommand(encodeControllerCommand(command)));
      return levelRefusal(this.map.level, command);
    } catch (error) {
      return `this controller cannot apply ${command.kind}: ${error instanceof Error ? error.message : error}`;
    }
  }

  apply(data: Uint8Array): { readonly writes: readonly Write[]; readonly result: Uint8Array } {
    const command = decodeControllerCommand(data);
    const answered = this.#answered(command);
    if (answered) return { writes: [], result: encodeControllerOutcome(answered) };
    const change = this.#decide(command);
    const writes = [...this.#change(change, data), ...this.#remember(command, change)];
    return { writes, result: encodeControllerOutcome(change.outcome) };
  }

  #decide(command: ControllerCommand): Change {
    if (isRebuildCommand(command)) return this.#rebuild.decide(this.#state, command);
    if (this.#rebuild.isInProgress) return refused(REBUILDING);
    const receipt = this.#receiptFor(command);
    if (receipt) return { outcome: { kind: 'repeated', receipt } };
    const decided = withImports(
      this.#state,
      decide(this.#state, command, this.#parts),
      command.time,
    );
    // An attempt that fails anyway keeps its own error, such as that the table exists.
    const succeeds = decided.head || decided.tables?.length || decided.outcome.kind === 'done';
    if (succeeds && command.call && this.#finished.supersedes(command.call))
      return this.#finished.insteadOf(decided, command, this.map);
    for (const { id, next } of decided.tables ?? []) {
      const isWhole =
        !next ||
        next.status === 'DELETING' ||
        keepsHashCoverage(recordWith(this.map.tables, id), next);
      invariant(
        isWhole,
        `[C5] after ${command.kind}, the shards of table ${next?.id} do not have every hash once`,
      );
    }
    const change = withArchives(
      this.#state,
      withSharedSettings(this.#state, decided, command),
      command.time,
    );
    return withStreams(this.#state, change, command.time);
  }

  #receiptFor(command: ControllerCommand): CallReceipt | undefined {
    if (command.kind !== 'finish-call') return command.call && this.#receipts.find(command.call);
    const { token, attempt, time = 0 } = command;
    return attempt === undefined ? undefined : this.#receipts.find({ token, attempt, time });
  }

  #remember(command: ControllerCommand, change: Change): Write[] {
    const { outcome } = change;
    if (isRebuildCommand(command)) {
      this.#awaitsRebuild = false;
      return outcome.kind === 'done' ? this.#rebuild.take(command) : [];
    }
    if (this.#rebuild.isInProgress) return [];
    const hasReceipts = hasRule(this.map.level, 'receipts');
    const isRepeated = outcome.kind === 'repeated';
    if (command.kind === 'finish-call') {
      if (command.isLocal && hasReceipts) return [];
      return this.#finished.add(command.token, isRepeated ? undefined : command.upTo, command.time);
    }
    if (isRepeated) return [];
    if (command.kind === 'forget-calls' && outcome.kind === 'done') return this.#receipts.clear();
    const receipt = hasReceipts ? this.#receipts.add(command, change, this.map) : [];
    return [...this.#answers.remember(command, outcome), ...receipt];
  }

  /** Returns the outcome of a command that was applied before. */
  #answered(command: ControllerCommand): ControllerOutcome | undefined {
    const isThere = 'uuid' in command && lookupOf(this.map.tables).hasUuid(command.uuid);
    return isThere ? undefined : this.#answers.get(command);
  }

  /** A stored digest is not trusted, so that a replica whose disk has lost a record is found after its restart. */
  #take(state: ControllerState): void {
    this.#state = state;
    const { number, level } = state.map;
    if (hasRule(level, 'state-digests')) {
      const digest = checksumOf({ ...state, map: { ...state.map, digest: undefined } }) >>> 0;
      this.#state = { ...state, map: { ...state.map, digest } };
      this.#versions = [...this.#versions.slice(1 - DIGESTS_KEPT), { number, digest }];
    }
    this.recent.remember(this.map);
  }

  #change(change: Change, command: Uint8Array): Write[] {
    if (!change.head && !change.tables?.length) return [];
    const before = this.map;
    const { map, ...ids } = stateAfter(this.#state, change);
    const number = before.number + 1 + (change.skips ?? 0);
    invariant(
      map.level >= before.level,
      `[V4] the level falls from ${before.level} to ${map.level}`,
    );
    this.#take({ ...ids, map: { ...map, number, digest: crc32c(command, before.digest) } });
    const after = this.map;

    return [
      ...this.#stored.writes(before, this.#state),
      ...this.#parts.take(before, after, change),
      ...this.#history.record(before, after),
    ];
  }
}
