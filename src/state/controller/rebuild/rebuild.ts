import { ByteWriter, utf8, utf8Text } from '../../../base/bytes/index.ts';
import type { Reader, Write } from '../../../storage/engine/index.ts';
import { type Change, type ControllerState, DONE, refused } from '../change.ts';
import type { Command, ControllerCommand } from '../command.ts';
import { recordWith } from '../records.ts';

const SPACE = 0x07;

const KINDS = ['begin-recovery', 'recovery-part', 'end-recovery'] as const;

export type RecoveryCommand = Command<(typeof KINDS)[number]>;

/** The reason with which all other commands are refused during a recovery. Their senders are asked to retry. */
export const REBUILDING = 'the controller waits for the end of nodes forget';

export function isRebuildCommand(command: ControllerCommand): command is RecoveryCommand {
  return (KINDS as readonly string[]).includes(command.kind);
}

/** The commands that replace the controller's state, once the recovery has begun. No part has more than `partLength` characters. */
export function commandsFor(
  state: ControllerState,
  attempt: string,
  partLength: number,
): RecoveryCommand[] {
  const all = JSON.stringify(state);
  const parts = Math.ceil(all.length / partLength);
  return [
    ...Array.from({ length: parts }, (_, number): RecoveryCommand => {
      const text = all.slice(number * partLength, (number + 1) * partLength);
      return { kind: 'recovery-part', attempt, number, text };
    }),
    { kind: 'end-recovery', attempt, parts, map: state.map.number },
  ];
}

/**
 * A recovery that is in progress (C10). From its beginning to its end the map does not change, so that a controller with an outdated map
 * gives out no ids and makes no plans, also after a restart. The new state may be larger than an entry of the log. It therefore arrives
 * in parts, and takes effect with the last command.
 */
export class Rebuild {
  /** The token of the attempt, followed by the parts. Empty unless a recovery is in progress. */
  #records: readonly string[] = [];

  get isInProgress(): boolean {
    return this.#records.length > 0;
  }

  restore(state: Reader): void {
    const records: string[] = [];
    const cursor = state.range({ from: Uint8Array.of(SPACE), to: Uint8Array.of(SPACE + 1) });
    for (let pair = cursor.next(); pair; pair = cursor.next()) {
      records.push(JSON.parse(utf8Text(pair.value)) as string);
    }
    cursor.close();
    this.#records = records;
  }

  /** Returns the effect of a command without carrying it out. Throws if the parts are not a state. */
  decide(state: ControllerState, command: RecoveryCommand): Change {
    const [attempt, ...parts] = this.#records;
    const { number } = state.map;
    if (command.kind === 'begin-recovery') {
      return number < command.before ? DONE : refused('another recovery has ended meanwhile');
    }
    if (command.kind === 'end-recovery' && number >= command.map && !this.isInProgress) return DONE;
    if (command.attempt !== attempt) return refused('another recovery has begun meanwhile');
    const needed = command.kind === 'end-recovery' ? command.parts : command.number;
    if (needed > parts.length) return refused('a part of the recovery is missing');
    if (command.kind === 'recovery-part') return DONE;
    return changeTo(JSON.parse(parts.join('')) as ControllerState, state);
  }

  /** Carries out a command that `decide` has accepted. */
  take(command: RecoveryCommand): Write[] {
    const before = this.#records;
    const after = recordsAfter(before, command);
    this.#records = after;
    return [...(after.length > before.length ? after : before).keys()].flatMap((i) => {
      const text = after[i];
      if (text === before[i]) return [];
      const key = new ByteWriter(5).u8(SPACE).u32(i).take();
      return { key, value: text === undefined ? undefined : utf8(JSON.stringify(text)) };
    });
  }
}

function recordsAfter(records: readonly string[], command: RecoveryCommand): readonly string[] {
  switch (command.kind) {
    case 'begin-recovery':
      return records[0] === command.attempt ? records : [command.attempt];
    case 'recovery-part':
      return command.number === records.length - 1 ? [...records, command.text] : records;
    case 'end-recovery':
      return [];
  }
}

function changeTo({ map: next, ...ids }: ControllerState, { map }: ControllerState): Change {
  const { number, digest: _, tables, ...rest } = next;
  const gone = map.tables.filter(({ id }) => !recordWith(tables, id));
  return {
    ...DONE,
    skips: Math.max(0, number - map.number - 1),
    head: {
      ...ids,
      map: { ...rest, keys: next.keys, streams: next.streams, backups: next.backups },
    },
    tables: [
      ...gone.map(({ id }) => ({ id, next: undefined })),
      ...tables.map((table) => ({ id: table.id, next: table })),
    ],
  };
}
