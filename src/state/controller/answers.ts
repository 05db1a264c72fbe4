import { utf8, utf8Text } from '../../base/bytes/index.ts';
import type { Reader, Write } from '../../storage/engine/index.ts';
import type { ControllerCommand, ControllerOutcome } from './command.ts';

const KEY = Uint8Array.of(0x04);

/** The number of outcomes that are kept. A request is repeated only for some seconds, and there are fewer others in that time. */
const ANSWERS_MAX = 256;

interface Answer {
  readonly request: string;
  readonly outcome: ControllerOutcome;
}

/**
 * The outcomes of the newest requests by their tokens. A request that is repeated after others must not undo them (F35). This is
 * used only for commands whose repetition cannot be recognized by the state.
 */
export class Answers {
  #answers: readonly Answer[] = [];

  restore(state: Reader): void {
    const value = state.get(KEY);
    this.#answers = value ? (JSON.parse(utf8Text(value)) as Answer[]) : [];
  }

  /** Returns the outcome of the first attempt, if there was one. */
  get(command: ControllerCommand): ControllerOutcome | undefined {
    const request = tokenOf(command);
    return this.#answers.find((answer) => answer.request === request)?.outcome;
  }

  remember(command: ControllerCommand, outcome: ControllerOutcome): Write[] {
    const request = tokenOf(command);
    if (request === undefined) return [];
    const answer: Answer = { request, outcome: outcome.kind === 'created' ? MADE : outcome };
    this.#answers = [...this.#answers.slice(1 - ANSWERS_MAX), answer];
    return [{ key: KEY, value: utf8(JSON.stringify(this.#answers)) }];
  }
}

/** While the table exists, a repeated creation finds it by its uuid. After its deletion, no client waits for this outcome any more. */
const MADE: ControllerOutcome = { kind: 'exists' };

function tokenOf(command: ControllerCommand): string | undefined {
  if (command.kind === 'create-table' || command.kind === 'create-replica') return command.uuid;
  return 'request' in command ? command.request : undefined;
}
