const { EXPECTED, play } = require('./scenario.cjs');

/** Loads the package anew, as each file of tests does. */
function load() {
  jest.resetModules();
  return require('flotilla').startCluster;
}

jest.setTimeout(60_000);
afterEach(() => {
  jest.useRealTimers();
  jest.restoreAllMocks();
});

test('timers that the configuration has faked before the import, on disk', async () => {
  expect(setTimeout.clock).toBeDefined();
  jest.setSystemTime(0);
  expect(await play(load(), true)).toEqual(EXPECTED);
});

test('timers that are faked after the import, on disk', async () => {
  const startCluster = load();
  jest.useFakeTimers({ now: 0 });
  expect(await play(startCluster, true)).toEqual(EXPECTED);
});

test('a Date and a performance.now that stand still, in memory', async () => {
  const epoch = new Date(0);
  jest.spyOn(performance, 'now').mockReturnValue(0);
  jest.spyOn(globalThis, 'Date').mockImplementation(() => epoch).now = () => 0;
  expect(await play(load(), false)).toEqual(EXPECTED);
});

test('legacy fake timers, in memory', async () => {
  jest.useFakeTimers({ legacyFakeTimers: true });
  expect(await play(load(), false)).toEqual(EXPECTED);
});
