import type { Pace } from '../../base/ports/index.ts';
import type { ScrubStatus } from '../../storage/engine/index.ts';
import { clearTimeout, performance, RealDate, setTimeout } from '../timers/index.ts';
import { type ScrubRecord, writeScrubRecord } from './scrub-record.ts';
import type { ScrubStep } from './scrubber.ts';

const STEP_BYTES = 512 * 1024;
/**
 * The ratio of a pause to the duration of the step before it. A start may follow a fault of the disk, so that its pass is faster, except
 * while the replay or requests wait for the disk.
 */
const FIRST_REST_PER_WORK = 3;
const REST_PER_WORK = 9;
/** The pause is capped, so that a disk stall in one step does not suspend the scrub for minutes. */
const REST_MS_MAX = 5_000;
/** A node that starts with an empty page cache needs the disk for its log and its replay first. */
const COLD_START_MS = 5_000;
/** The time from the beginning of one pass to that of the next, unless the pass takes longer. */
const PASS_MS = 60 * 60 * 1000;
/** A crash loses the progress of at most this time. */
const SAVE_MS = 5_000;
const BEGINNING = new Uint8Array(0);

export interface ScrubHost {
  /** See `Scrubber.step`. Rejects if the step has failed, which has been reported then. */
  step(from: Uint8Array, bytesMax: number): Promise<ScrubStep>;
  readonly pace: Pace;
  isDamaged(): boolean;
  /** See `Engine.isCold`. */
  isCold(): boolean;
  onPass(records: number): void;
}

/** Decides when the scrubber takes a step, and keeps its progress on the disk. A start continues the pass, or begins one. */
export class ScrubSchedule {
  readonly #directory: string;
  readonly #host: ScrubHost;
  #record: ScrubRecord;
  #saving: Promise<unknown> = Promise.resolve();
  #timer: NodeJS.Timeout | undefined;
  #state: 'new' | 'running' | 'stopped' = 'new';

  constructor(directory: string, record: ScrubRecord, host: ScrubHost) {
    this.#directory = directory;
    this.#record = record;
    this.#host = host;
  }

  get status(): ScrubStatus {
    const { createdAt, completedAt } = this.#record;
    const ageMs = Math.max(0, RealDate.now() - (completedAt ?? createdAt));
    return { ageMs, hasCompleted: completedAt !== undefined };
  }

  start(): void {
    if (this.#state !== 'new') return;
    this.#state = 'running';
    // The engine has reported the error, or is closed.
    this.#run().catch(() => {});
  }

  /** Resolves when the position is written. */
  async stop(): Promise<void> {
    if (this.#state === 'running') void this.#save();
    this.#state = 'stopped';
    clearTimeout(this.#timer);
    await this.#saving;
  }

  async #run(): Promise<void> {
    if (this.#host.isCold()) await this.#rest(COLD_START_MS);
    for (let restPerWork = FIRST_REST_PER_WORK; ; restPerWork = REST_PER_WORK) {
      const began = performance.now();
      const records = await this.#pass(restPerWork);
      if (records === undefined || this.#host.isDamaged()) return;
      const completedAt = RealDate.now();
      this.#record = { ...this.#record, uncleanExits: 0, completedAt, position: BEGINNING };
      await this.#save();
      this.#host.onPass(records);
      await this.#rest(began + PASS_MS - performance.now());
    }
  }

  /** Resolves with the number of records, or with undefined if the scrub was stopped. */
  async #pass(restPerWork: number): Promise<number | undefined> {
    let records = 0;
    let savedAt = performance.now();
    for (;;) {
      const step = await this.#host.step(this.#record.position, STEP_BYTES);
      if (this.#state !== 'running') return undefined;
      records += step.records;
      if (!step.position) return records;
      // After damage, the next start must not continue behind it.
      if (!this.#host.isDamaged()) this.#record = { ...this.#record, position: step.position };
      if (performance.now() - savedAt >= SAVE_MS) {
        await this.#save();
        savedAt = performance.now();
      }
      const factor = this.#host.isCold() ? REST_PER_WORK : restPerWork;
      const restMs = Math.min(step.ms * factor, REST_MS_MAX);
      await Promise.all([this.#rest(restMs), this.#host.pace(step.bytes)]);
    }
  }

  #save(): Promise<unknown> {
    this.#saving = this.#saving.then(() => writeScrubRecord(this.#directory, this.#record));
    return this.#saving;
  }

  /** Never resolves if the scrub is stopped. */
  #rest(ms: number): Promise<void> {
    return new Promise((resolve) => {
      if (this.#state === 'running') this.#timer = setTimeout(resolve, Math.max(0, ms)).unref();
    });
  }
}
