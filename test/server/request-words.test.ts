import { expect, test } from 'vitest';
import { keyText } from '../../src/server/doctor/portable.ts';

test('a key can neither reverse nor break the line in which the console or a command shows it', () => {
  expect(keyText({ pk: { S: 'a\u202eb\nc\u001b' } })).toBe('pk=a\\u202eb\\nc\\u001b');
});
