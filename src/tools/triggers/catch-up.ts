import type { Position } from './checkpoints.ts';

interface Mark {
  readonly at: number;
  /** The sequence number of the shard's newest record at that time. Empty: it had none. */
  readonly sequence: string;
}

/** The delivery watermark of one shard: a monotonic time such that every record that the shard had then is done. */
export class CatchUp {
  /** The time of the newest mark, whether it is reached or not. */
  markedAt: number;
  /** When the last description was asked for in which the shard was open. */
  openAt = Number.NEGATIVE_INFINITY;
  #at: number;
  #marks: Mark[] = [];

  /** A child had no records while its parent was open, and begins with the time of the parent. */
  constructor(at = Number.NEGATIVE_INFINITY) {
    this.#at = at;
    this.markedAt = at;
  }

  /** Notes the newest record that the open shard had at some moment after this time. */
  mark(at: number, sequence: string): void {
    this.markedAt = Math.max(this.markedAt, at);
    this.#marks.push({ at, sequence });
  }

  /** Notes that a page which was asked for at this time was empty, and that all records before it are done. */
  emptied(at: number): void {
    this.#at = Math.max(this.#at, at);
  }

  /** Like `emptied`, but based on an estimate. It says nothing of a shard that has closed, which is caught up only at its end. */
  estimated(at: number): void {
    this.emptied(Math.min(at, this.openAt));
  }

  /** The time, if all records before this position are done. */
  timeAt(position: Position | undefined): number {
    for (const { at, sequence } of this.#marks)
      if (hasPassed(position, sequence)) this.#at = Math.max(this.#at, at);
    this.#marks = this.#marks.filter(({ at }) => at > this.#at);
    return this.#at;
  }
}

/** Flotilla's sequence numbers have one width, so that they compare as texts. */
function hasPassed(position: Position | undefined, sequence: string): boolean {
  if (sequence === '' || position?.kind === 'end') return true;
  if (position?.kind === 'after') return position.sequence >= sequence;
  return position?.kind === 'at' && position.sequence > sequence;
}
