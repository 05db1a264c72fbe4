import { levelFor } from '../../../base/levels/index.ts';
import type { Write } from '../../../storage/engine/index.ts';
import type { RestOfChange } from '../indexes/pending-changes.ts';
import { type CommandKind, done } from './command-kind.ts';

/** Global indexes have applied these changes (`PendingChange`), except those that are named. */
export interface ForgetChangesCommand {
  readonly kind: 'forget-changes';
  readonly changes: readonly RestOfChange[];
}

export const forgetChanges: CommandKind<ForgetChangesCommand> = {
  kind: 'forget-changes',
  code: 13,
  level: levelFor('indexes'),
  usesReserve: () => true,

  write(writer, { changes }) {
    writer.varint(changes.length);
    for (const { id, indexes } of changes) {
      writer.bytes(id).varint(indexes.length);
      for (const index of indexes) writer.varint(index);
    }
  },

  read(reader) {
    const changes: RestOfChange[] = [];
    for (let left = reader.varint(); left > 0; left--) {
      const id = reader.bytes();
      const indexes: number[] = [];
      for (let more = reader.varint(); more > 0; more--) indexes.push(reader.varint());
      changes.push({ id, indexes });
    }
    return { kind: 'forget-changes', changes };
  },

  apply({ changes }, group, state) {
    const writes: Write[] = [];
    group.outbox.keep(changes, state, writes);
    return done(group, writes);
  },
};
