import { expect, test } from 'vitest';
import { TransferFolders, type TransferRequest } from '../../../src/cluster/backups/index.ts';
import { SimRandom, SimStore } from '../../../src/sim/index.ts';
import type { TransferJob } from '../../../src/state/controller/index.ts';

test('[P12] a node with an old map finds the request of a job whose folder is deleted', async () => {
  const after = (_: number, callback: () => void) => {
    callback();
    return { cancel() {} };
  };
  const access = {
    store: new SimStore(1).plain,
    clock: { after },
    random: new SimRandom(1, 'names'),
  };
  const folders = new TransferFolders(access, 'cluster');
  const id = '01767225612130-df5fd047';
  const request = { token: 'token' } as TransferRequest;
  const file = await folders.workOf(id).putDocument('request', request);
  const job = { kind: 'import', id, tableName: 'orders', request: file } as TransferJob;
  await folders.workOf(id).deleteAll();
  expect(await folders.requestOf(job)).toBeUndefined();
  await folders.record({ job, request });
  expect(await folders.requestOf(job)).toEqual(request);
});
