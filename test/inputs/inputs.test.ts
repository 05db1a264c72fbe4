import { expect, test } from 'vitest';
import { IS_RELEASE } from '../tiers.ts';
import { playRound, type Tally } from './round.ts';
import { inMemory, type Server } from './servers.ts';

async function tallyOf(server: Server): Promise<Tally> {
  const tally: Tally = { answers: new Map(), wrong: [], ...(!IS_RELEASE && { msMax: Infinity }) };
  await playRound(server, 1, 1_000, tally);
  return tally;
}

test('[J1] [J2] mutated requests are answered at once, and some are still valid', async () => {
  const { answers, wrong } = await tallyOf(inMemory());
  expect(wrong).toEqual([]);
  expect(answers.get('accepted')).toBeGreaterThan(30);
});

test('an error of the server is reported with the options that repeat it', async () => {
  const server = inMemory();
  const answer: Server['answer'] = async (...call) => ({
    ...(await server.answer(...call)),
    status: 500,
  });
  const { wrong } = await tallyOf({ ...server, answer });
  expect(wrong).toEqual([expect.stringMatching(/^--seed 1 --inputs 1: .*status 500/s)]);
});
