import { beforeAll, expect, test } from 'vitest';
import { seeds } from '../support/seeds.ts';
import { playHistory } from './history.ts';
import { SimulatedTarget, type Target } from './target.ts';

let database: SimulatedTarget;
beforeAll(async () => {
  database = await SimulatedTarget.start(1);
});

test('[F50] every answer to a random history is that of a naive model', async () => {
  for (const seed of seeds(2)) expect(await playHistory(database, seed, 60)).toBeUndefined();
});

test('a difference is shown by the shortest history that has it', async () => {
  // It finds no item by its key.
  const faulty: Target = {
    call: async (operation, body) =>
      operation === 'GetItem' ? { answer: {} } : database.call(operation, body),
    pause: () => database.pause(),
  };
  const failure = await playHistory(faulty, 12, 40);
  const { tables = [], requests = [] } = failure?.plan ?? {};
  expect(tables.flatMap(({ indexes }) => indexes)).toEqual([]);
  expect(requests.map(({ kind }) => kind)).toEqual(['put', 'get']);
});
