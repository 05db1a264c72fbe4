import { expect, test } from 'vitest';
import { causeOf, keyText } from '../../src/server/doctor/portable.ts';

test('a key can neither reverse nor break the line in which the console or a command shows it', () => {
  expect(keyText({ pk: { S: 'a\u202eb\nc\u001b' } })).toBe('pk=a\\u202eb\\nc\\u001b');
});

test('a wait is the cause of a slow request and of a server error, but not of a failed condition', () => {
  const waits = [{ cause: 'log', ms: 12, text: '' }] as const;
  const request = { id: '', operation: 'PutItem', node: 'n1', ms: 12, at: 0, waits };
  expect([
    causeOf({ ...request, kind: 'slow', outcome: 'success' }),
    causeOf({ ...request, kind: 'failed', outcome: 'InternalServerError' }),
    causeOf({ ...request, kind: 'failed', outcome: 'ConditionalCheckFailedException' }),
  ]).toEqual(['log 12 ms', 'log 12 ms', '']);
});
