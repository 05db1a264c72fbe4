import { expect, test } from 'vitest';
import { APPLY_RULES, type ApplyRule } from '../../src/state/rules/index.ts';
import { differenceFrom } from '../fixtures/transcripts/replay.ts';
import { readTranscripts, recordedLevels } from '../fixtures/transcripts/transcript.ts';
import { LAST_RELEASED } from '../support/released.ts';
import { cases } from '../tiers.ts';

test('every released level has transcripts', () => {
  expect(recordedLevels()).toEqual(Array.from({ length: LAST_RELEASED }, (_, i) => i + 1));
});

test.each(recordedLevels())(
  '[V1] [V3] at level %i, each entry has the result and the writes that it had in the released build, also after restarts',
  async (level) => {
    const differences: (string | undefined)[] = [];
    for (const transcript of readTranscripts(level)) {
      differences.push(await differenceFrom(transcript, true));
      // The writes of a controller can be compared only while it has not restarted.
      if (transcript.kind === 'controller') differences.push(await differenceFrom(transcript));
    }
    expect(differences.filter(Boolean)).toEqual([]);
  },
);

type Shift = 'early' | 'late';

/** The mutants that no transcript finds, each with the reason. */
const UNFOUND: Partial<Record<`${ApplyRule} ${Shift}`, string>> = {
  'partial-updates early': 'the rule only saves work, and the item is the same',
  'partial-updates late': 'the rule only saves work, and the item is the same',
};

const RULES = Object.keys(APPLY_RULES) as ApplyRule[];

/** Replays with another first level for one rule, or with the same levels. Tells which rules were asked for. */
async function withLevels<T>(levels: Partial<Record<ApplyRule, number>>, replay: () => Promise<T>) {
  const asked = new Set<ApplyRule>();
  const rows = Object.getOwnPropertyDescriptors(APPLY_RULES);
  for (const rule of RULES) {
    const row = [levels[rule] ?? APPLY_RULES[rule][0]];
    Object.defineProperty(APPLY_RULES, rule, { get: () => asked.add(rule) && row });
  }
  try {
    return { result: await replay(), asked };
  } finally {
    Object.defineProperties(APPLY_RULES, rows);
  }
}

test.each(cases([], recordedLevels().slice(1)))(
  '[V3] a transcript differs if a rule of level %i begins one level too early or too late',
  async (level) => {
    const mutants = RULES.filter((rule) => APPLY_RULES[rule][0] === level).flatMap((rule) => [
      { rule, name: `${rule} early`, first: level - 1 },
      { rule, name: `${rule} late`, first: level + 1 },
    ]);
    const unfound = new Set(mutants);
    for (const transcript of [level, level - 1].flatMap((one) => readTranscripts(one))) {
      if (unfound.size === 0) break;
      const replay = () => differenceFrom(transcript);
      const { result, asked } = await withLevels({}, replay);
      expect(result).toBeUndefined();
      for (const mutant of unfound) {
        const { rule, first } = mutant;
        if (asked.has(rule) && (await withLevels({ [rule]: first }, replay)).result)
          unfound.delete(mutant);
      }
    }
    const names = (all: Iterable<{ name: string }>) => Array.from(all, ({ name }) => name);
    expect(names(unfound)).toEqual(names(mutants).filter((name) => name in UNFOUND));
  },
);

test('[V3] a transcript differs if a rule that is not released yet begins at the released level', async () => {
  for (const rule of RULES.filter((one) => APPLY_RULES[one][0] > LAST_RELEASED)) {
    const directed = readTranscripts(LAST_RELEASED).filter(({ name }) => name.startsWith(rule));
    const replay = () => Promise.all(directed.map((one) => differenceFrom(one)));
    const { result } = await withLevels({ [rule]: LAST_RELEASED }, replay);
    expect(result.some(Boolean), rule).toBe(true);
  }
});
