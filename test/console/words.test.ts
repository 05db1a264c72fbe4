import { expect, test } from 'vitest';
import { paceText } from '../../console/src/cluster/words.ts';

test.each([
  [undefined, ''],
  [{ secondsLeft: 26, bytesPerSecond: 48 * 2 ** 20 }, ' This takes about 26 s more at 48.0 MB/s.'],
  [{ secondsLeft: 600, rowsPerSecond: 900 }, ' This takes about 10 min more at 900 rows a second.'],
  [{ secondsLeft: 5, itemsPerSecond: 800 }, ' This takes about 5 s more at 800 items a second.'],
  [{ secondsLeft: 7_200 }, ' This takes about 2.0 h more.'],
])('the pace %j of a job is shown as "%s"', (pace, text) => {
  expect(paceText(pace)).toBe(text);
});
