import { expect, onTestFinished, test, vi } from 'vitest';
import { credentialsOf } from '../../src/cli/client/credentials.ts';

test('the line ends of a file are no part of the credentials in the environment', async () => {
  onTestFinished(() => void vi.unstubAllEnvs());
  vi.stubEnv('AWS_ACCESS_KEY_ID', 'id\r');
  vi.stubEnv('AWS_SECRET_ACCESS_KEY', 'secret\n');
  vi.stubEnv('AWS_SESSION_TOKEN', '\r');
  expect(await credentialsOf(undefined)).toEqual({ accessKeyId: 'id', secretAccessKey: 'secret' });
});

test('credentials for AWS itself are not used', async () => {
  onTestFinished(() => void vi.unstubAllEnvs());
  vi.stubEnv('AWS_ACCESS_KEY_ID', 'ASIAEXAMPLE');
  vi.stubEnv('AWS_SECRET_ACCESS_KEY', 'secret');
  expect(await credentialsOf(undefined)).toBeUndefined();
});
