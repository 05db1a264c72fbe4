import { expect, test } from 'vitest';
import { TestApi } from './helpers.ts';

// An operation that is built later needs tests of its own for these rules.
test.each(['EnableKinesisStreamingDestination'])(
  '[SEC-I1] [SEC-I2] %s, which could name a file or another server, is refused unread',
  async (name) => {
    const { status, json } = await new TestApi().call(name, 'not even JSON');
    expect(status).toBe(400);
    expect(json['message']).toContain(`The operation ${name} is not supported`);
  },
);
