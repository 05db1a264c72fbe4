import { expect, test } from 'vitest';
import { tlsOf } from '../../src/cli/options/tls-flags.ts';

test('[A9] certificates without a mode require TLS, so that the node warns of no open port', () => {
  const files = { tlsCert: 'n.crt', tlsKey: 'n.key', tlsCa: 'ca.crt' };
  expect(tlsOf(files)?.mode).toBe('require');
  expect(tlsOf({ ...files, tlsMode: 'prefer' })?.mode).toBe('prefer');
  expect(tlsOf({})).toBeUndefined();
});
