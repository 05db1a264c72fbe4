import { readFileSync, rmSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { caEnvironment } from '../../../src/tools/triggers/index.ts';
import { projectWith } from '../stack/project.ts';

test("a handler trusts the cluster's CA beside the one that its environment names", () => {
  const directory = projectWith({ cluster: 'of the cluster', proxy: 'of the proxy' });
  const [cluster, proxy] = [join(directory, 'cluster'), join(directory, 'proxy')];
  const environment = { NODE_EXTRA_CA_CERTS: proxy };
  const { NODE_EXTRA_CA_CERTS: both = '' } = caEnvironment(cluster, environment);
  onTestFinished(() => rmSync(dirname(both), { recursive: true }));
  expect(readFileSync(both, 'utf8')).toBe('of the proxy\nof the cluster');
  expect(caEnvironment(cluster, environment, true)).toEqual({ AWS_CA_BUNDLE: cluster });
});
