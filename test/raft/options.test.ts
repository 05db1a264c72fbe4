import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { Raft, type RaftOptions } from '../../src/raft/index.ts';
import { OPTION_RULES } from '../../src/raft/options.ts';

type Given = Readonly<Record<string, unknown>>;

/** Returns the options that an error message suggests, as a user would copy them into a program. */
function copied(message: string): Given {
  const [, lines] = message.split('values to begin with:');
  return new Function(`return {${lines}}`)() as Given;
}

/** Starts a replica like plain JavaScript does, without type checks. */
function start(options: Given): Raft {
  return new Raft(options as unknown as RaftOptions);
}

function messageOf(options: Given): string {
  try {
    start(options);
  } catch (error) {
    return String(error);
  }
  throw new Error('it starts');
}

const SUGGESTED = copied(messageOf({}));

describe('options of a replica', () => {
  test('a first call without any is told all that are needed, and what is suggested leads a group of one', () => {
    expect(Object.keys(SUGGESTED)).toEqual(Object.keys(OPTION_RULES));
    const raft = start(SUGGESTED);
    for (let i = 0; i < 15; i++) raft.tick();
    const { writeNumber } = raft.ready();
    raft.persisted(writeNumber);
    expect(raft.role).toBe('leader');
  });

  test.each(Object.keys(OPTION_RULES))('without %s nothing starts', (name) => {
    const { [name]: _, ...others } = SUGGESTED;
    expect(Object.keys(copied(messageOf(others)))).toEqual([name]);
    expect(messageOf({ ...SUGGESTED, [name]: null })).toContain(`the option ${name} must be`);
  });

  test.each<[string, Given]>([
    ['electionTicks must be more than heartbeatTicks', { electionTicks: 2 }],
    ['quiesceTicks must be 0, or more than twice heartbeatTicks', { quiesceTicks: 4 }],
    ['heartbeatTicks must be a whole number, 1 or more (heartbeatTicks=0)', { heartbeatTicks: 0 }],
    ['appendBytesMax must be a whole number, 1 or more', { appendBytesMax: '65536' }],
    ['inflightBytesMax must be a whole number, 1 or more', { inflightBytesMax: Infinity }],
    ['preVote must be true or false (preVote=yes)', { preVote: 'yes' }],
    ['randomBelow must give whole numbers in [0, n) (n=6 drawn=0.5)', { randomBelow: () => 0.5 }],
    [
      'randomBelow must give whole numbers in [0, n) (n=6 drawn=6)',
      { randomBelow: (n: number) => n },
    ],
    [
      'hardState must be { term, vote, commit }, whole numbers',
      { hardState: { term: 1, vote: 0 } },
    ],
    ['(compacted={"index":"1n","term":0})', { compacted: { index: 1n, term: 0 } }],
    ['config must be', { config: { incoming: [{ id: 1 }], outgoing: [], learners: [], plan: 0 } }],
    ['config must be', { config: { incoming: [], outgoing: [], learners: [] } }],
  ])('%s', (message, wrong) => {
    expect(messageOf({ ...SUGGESTED, ...wrong })).toContain(message);
  });

  test('[G11] entries without their kind do not start: a membership change would be taken for a command', () => {
    const entries = [1, 2].map((index) => ({
      index,
      term: 1,
      kind: 'normal',
      data: new Uint8Array(0),
    }));
    const hardState = { term: 1, vote: 1, commit: 1 };
    expect(start({ ...SUGGESTED, hardState, entries }).lastIndex).toBe(2);
    const { kind: _, ...unkind } = entries[1] as Given;
    expect(messageOf({ ...SUGGESTED, hardState, entries: [entries[0], unkind] })).toContain(
      'with the kind and the bytes that Ready gave (entries={"index":2,"term":1,',
    );
  });
});

test('what the parts of the interface are made of is exported with it', () => {
  const read = (file: string) =>
    readFileSync(join(import.meta.dirname, '../../src/raft', file), 'utf8');
  const exported = new Set(
    read('index.ts')
      .split('*/')
      .at(-1)
      ?.match(/\b[A-Z]\w+/g),
  );
  const needed = ['types.ts', 'status.ts', 'options.ts', 'progress.ts'].flatMap((file) =>
    [...read(file).matchAll(/^export (?:interface|type) (\w+)/gm)].map(([, name]) => name),
  );
  expect(needed).toContain('CommitNotice');
  expect(needed.filter((name) => !exported.has(name as string))).toEqual([]);
});

test('an unknown option is refused', () => {
  expect(messageOf({ ...SUGGESTED, contact: [2] })).toContain('did you mean contacts?');
});
