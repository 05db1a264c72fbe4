import type { Clock } from '../ports/index.ts';
import { EVENT_LEVELS, type EventLevel, type EventName } from './event-kinds.ts';

/** The number of events that a node keeps in memory. */
export const EVENTS_KEPT = 1_000;
/** A request for the events of a cluster gets at most as many as ten nodes keep. */
export const EVENTS_LIMIT_MAX = 10 * EVENTS_KEPT;
/** A subject may have this many lines at once, and then one in each interval. */
export const SUBJECT_BURST = 10;
export const SUBJECT_INTERVAL_MS = 10_000;
/** Longer texts are cut in memory, and are complete in the log. */
const KEPT_CHARS_MAX = 500;

/** Further fields of a log line, such as `peer`. They hold names and numbers of the cluster, and nothing of an item. */
export type EventFields = Readonly<Record<string, string | number | readonly (string | number)[]>>;

/** Something that has happened to a node or its cluster. */
export interface NodeEvent {
  readonly event: string;
  readonly level: EventLevel;
  /** It has no secret, and no key or value of an item. */
  readonly message: string;
  /** A text that the node has not worded itself, such as the message of an error. It may quote anything, so that bundles leave it out. */
  readonly detail?: string | undefined;
  readonly fields: EventFields;
}

export interface EventOptions {
  readonly fields?: EventFields;
  readonly detail?: string | undefined;
  /**
   * Names the thing whose state the event reports, such as one link. The lines of a subject have a limited rate. Of those that exceed
   * it, only the last one is logged, as soon as the rate allows.
   */
  readonly subject?: string;
}

export interface KeptEvent extends NodeEvent {
  /** It counts the events of this process from 1. */
  readonly sequence: number;
  /** When it happened and when it was logged, by the monotonic clock. */
  readonly at: number;
  readonly loggedAt: number;
  /** When it happened by the node's wall clock, and by the cluster's clock if the node knew that time already. */
  readonly wall: number;
  readonly clusterTime: number | undefined;
}

type NewEvent = Omit<KeptEvent, 'sequence' | 'loggedAt'>;

interface Subject {
  /** The monotonic time at which the subject has its whole burst again. */
  refilledAt: number;
  held: NewEvent | undefined;
  omitted: number;
}

/** The text of an event in a log. */
export function eventText({ message, detail }: Pick<NodeEvent, 'message' | 'detail'>): string {
  return detail === undefined ? message : `${message}: ${detail}`;
}

/** Logs the events of one node, and keeps the newest ones in memory (O4). */
export class EventLog {
  /** Set by the node. */
  clusterTime: () => number | undefined = () => undefined;
  readonly #clock: Pick<Clock, 'monotonic' | 'wall'>;
  readonly #write: (event: NodeEvent) => void;
  readonly #kept: KeptEvent[] = [];
  readonly #subjects = new Map<string, Subject>();
  /** No subject may log its held line or can be forgotten before this time. A large cluster has a subject for each peer. */
  #dueAt = Number.POSITIVE_INFINITY;
  #sequence = 0;

  constructor(clock: Pick<Clock, 'monotonic' | 'wall'>, write: (event: NodeEvent) => void) {
    this.#clock = clock;
    this.#write = write;
  }

  /** In the order in which they were logged. */
  get kept(): readonly KeptEvent[] {
    return this.#kept;
  }

  record(event: EventName, message: string, options: EventOptions = {}): void {
    const { fields = {}, detail, subject: name } = options;
    const at = this.#clock.monotonic();
    const level = EVENT_LEVELS[event];
    const times = { at, wall: this.#clock.wall(), clusterTime: this.clusterTime() };
    const happened = { event, level, message, detail, fields, ...times };
    if (name === undefined) {
      this.#log(happened, at);
      return;
    }
    const subject = this.#subjects.getOrInsertComputed(name, () => ({
      refilledAt: at,
      held: undefined,
      omitted: 0,
    }));
    if (subject.held) subject.omitted++;
    subject.held = happened;
    if (hasTurn(subject, at)) this.#release(subject, at);
    this.#expect(subject);
  }

  /** Whether a line of the subject would be logged at once. */
  hasTurn(name: string): boolean {
    const subject = this.#subjects.get(name);
    return !subject || hasTurn(subject, this.#clock.monotonic());
  }

  /** Logs the held lines whose turn has come. Must be called regularly. */
  tick(): void {
    const now = this.#clock.monotonic();
    if (now < this.#dueAt) return;
    this.#dueAt = Number.POSITIVE_INFINITY;
    for (const [name, subject] of this.#subjects) {
      if (hasTurn(subject, now)) this.#release(subject, now);
      if (subject.refilledAt <= now) this.#subjects.delete(name);
      else this.#expect(subject);
    }
  }

  #expect({ held, refilledAt }: Subject): void {
    this.#dueAt = Math.min(
      this.#dueAt,
      held ? refilledAt - (SUBJECT_BURST - 1) * SUBJECT_INTERVAL_MS : refilledAt,
    );
  }

  /** Logs all held lines. Must be called when the node stops. */
  flush(): void {
    for (const subject of this.#subjects.values()) this.#release(subject, this.#clock.monotonic());
  }

  #release(subject: Subject, now: number): void {
    const { held, omitted } = subject;
    if (!held) return;
    subject.refilledAt = Math.max(subject.refilledAt, now) + SUBJECT_INTERVAL_MS;
    subject.held = undefined;
    subject.omitted = 0;
    const delayMs = Math.round(now - held.at);
    const remarks = [
      ...(delayMs > 0 ? [`${(delayMs / 1000).toFixed(1)} s ago`] : []),
      ...(omitted > 0 ? [`lines left out before this one: ${omitted}`] : []),
    ];
    const message = remarks.length > 0 ? `${held.message} (${remarks.join('; ')})` : held.message;
    const fields = { ...held.fields, ...(omitted > 0 && { omitted }) };
    this.#log({ ...held, message, fields }, now);
  }

  #log(happened: NewEvent, loggedAt: number): void {
    const { event, level, message, detail, fields } = happened;
    const texts = { message: truncate(message), detail: detail && truncate(detail) };
    const kept = { ...happened, ...texts, sequence: ++this.#sequence, loggedAt };
    if (this.#kept.push(kept) > EVENTS_KEPT) this.#kept.shift();
    this.#write({ event, level, message, detail, fields });
  }
}

function hasTurn({ refilledAt }: Subject, now: number): boolean {
  return refilledAt - now <= (SUBJECT_BURST - 1) * SUBJECT_INTERVAL_MS;
}

/** A slice would keep the whole text alive. */
function truncate(text: string): string {
  return text.length > KEPT_CHARS_MAX ? [...text.slice(0, KEPT_CHARS_MAX), '…'].join('') : text;
}
