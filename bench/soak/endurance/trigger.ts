import type { ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { json } from 'node:stream/consumers';
import { launch } from '../../harness/processes.ts';
import { programOf } from './member.ts';
import type { Output } from './output.ts';
import type { Region } from './region.ts';
import type { Change, Deliveries } from './shop/deliveries.ts';

/** Runs `flotilla streams trigger` on the orders, with its own key. It posts its events to this process. */
export async function startTrigger(
  region: Region,
  tree: string,
  deliveries: Deliveries,
  output: Output,
): Promise<ChildProcess> {
  const server = createServer((request, response) => {
    json(request).then(
      (event) => {
        for (const { dynamodb } of (event as { Records: { dynamodb: Change }[] }).Records)
          deliveries.receive(dynamodb);
        response.end();
      },
      () => response.destroy(),
    );
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const { accessKeyId, secretAccessKey } = region.key('trigger');
  const args = [programOf(tree), 'streams', 'trigger', 'orders', '--name', 'shop', '--url', url];
  const child = launch('the trigger', process.execPath, args, {
    ...region.environment,
    FLOTILLA_MASTER_KEY: undefined,
    AWS_ACCESS_KEY_ID: accessKeyId,
    AWS_SECRET_ACCESS_KEY: secretAccessKey,
    AWS_SESSION_TOKEN: undefined,
  });
  child.stderr?.on('data', (text: string) => output.log('trigger.log', text.trimEnd()));
  return child;
}
