import { expect, it } from 'vitest';
import { commonSpec } from '../../../src/cluster/backups/settings-history.ts';
import type { GlobalIndexSpec } from '../../../src/state/controller/index.ts';
import { specOf } from '../../support/world.ts';

const indexOf = (name: string, attribute: string, dimensions: number) =>
  ({ name, vector: { attribute, dimensions } }) as GlobalIndexSpec;

it('[P5] keeps a vector index that may have existed, unless the table could not have it any more', () => {
  const old = specOf('t', { globalIndexes: [indexOf('a', 'v', 2), indexOf('b', 'w', 2)] });
  const namesWith = (more: Parameters<typeof specOf>[1]) =>
    commonSpec(old, specOf('t', more)).globalIndexes?.map(({ name }) => name);
  expect(namesWith({ billingMode: 'PAY_PER_REQUEST' })).toEqual(['a', 'b']);
  expect(
    namesWith({ billingMode: 'PAY_PER_REQUEST', globalIndexes: [indexOf('c', 'v', 3)] }),
  ).toEqual(['c', 'b']);
  expect(namesWith({ billingMode: 'PROVISIONED' })).toEqual([]);
});
