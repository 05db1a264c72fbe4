import dns, { type LookupAddress } from 'node:dns';
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { afterEach, expect, onTestFinished, test, vi } from 'vitest';
import { HostNames, type OnAddresses } from '../../src/base/names/index.ts';
import { exchange } from '../../src/platform/exchange/index.ts';
import { nodeHost, nodeNetwork } from '../../src/platform/system/index.ts';
import { VirtualTime } from '../../src/sim/index.ts';

type Answer = (error: Error | null, addresses?: LookupAddress[]) => void;

const LOOPBACK = [{ address: '127.0.0.1', family: 4 }];

afterEach(() => void vi.restoreAllMocks());

/** Starts a server, and replaces the system's resolver by one that answers its first lookup and leaves the others to the test. */
async function setUp() {
  const server = createServer((_, response) => response.end('here')).listen(0, '127.0.0.1');
  await once(server, 'listening');
  const open: Answer[] = [];
  let count = 0;
  const lookup = (_host: string, _options: object, answer: Answer) =>
    count++ === 0 ? process.nextTick(answer, null, LOOPBACK) : void open.push(answer);
  vi.spyOn(dns, 'lookup').mockImplementation(lookup as never);
  onTestFinished(() => {
    for (const answer of open) answer(null, LOOPBACK);
    server.closeAllConnections();
    server.close();
  });
  return { port: (server.address() as AddressInfo).port, open };
}

test('[F51] requests of clients, to S3 and to regions share one lookup, and use the last address meanwhile', async () => {
  const { port, open } = await setUp();
  const url = new URL(`http://requests.invalid:${port}`);
  const get = async () => (await exchange({ method: 'GET', url, agent: false })).body.toString();
  expect(await get()).toBe('here');
  expect(await Promise.all([get(), get(), get()])).toEqual(['here', 'here', 'here']);
  expect(open).toHaveLength(1);
  open.pop()?.(null, LOOPBACK);
  const failing = (code: string) => {
    const result = get();
    open.pop()?.(Object.assign(new Error(code), { code }));
    return result;
  };
  expect(await failing('EAI_AGAIN')).toBe('here');
  await expect(failing('ENOTFOUND')).rejects.toMatchObject({ code: 'ENOTFOUND' });
});

test('[F51] a node connects to the last address while the lookup has no answer', async () => {
  const { port, open } = await setUp();
  const dial = () =>
    new Promise((resolve, reject) => {
      const onOpen = () => resolve(connection.close());
      const handler = { onOpen, onData: () => {}, onClose: reject };
      const connection = nodeNetwork.connect(`peer.invalid:${port}`, handler);
    });
  for (let i = 0; i < 3; i++) await dial();
  expect(open).toHaveLength(1);
});

test('[F51] names that were slow leave a thread to the others', async () => {
  const time = new VirtualTime(nodeHost());
  const { clock } = time.process('a');
  const names = new HostNames(clock, (host, done: OnAddresses<string>) =>
    clock.after(host === 'good' ? 1 : 10_000, () => done([host])),
  );
  const askForSlow = () => {
    for (const host of ['a', 'b', 'c']) names.resolve(host, () => {});
  };
  askForSlow();
  await time.pass(30_000);
  askForSlow();
  const found = vi.fn();
  names.resolve('good', found);
  await time.pass(5);
  expect(found).toHaveBeenCalledWith(['good'], undefined);
});

test('[F51] a caller that does not wait for a slow lookup learns that the last one has failed', () => {
  let now = 0;
  const open: OnAddresses<string>[] = [];
  const clock = { monotonic: () => now, after: () => ({ cancel: () => {} }) };
  const names = new HostNames<string>(clock, (_, done) => open.push(done));
  const results: unknown[] = [];
  const lookUp = (...result: Parameters<OnAddresses<string>>) => {
    names.resolve('gone', (addresses, failure) => results.push(failure?.code ?? addresses[0]));
    now += 5_000;
    open.pop()?.(...result);
  };
  lookUp(['old']);
  lookUp([], Object.assign(new Error(), { code: 'ENOTFOUND' }));
  lookUp(['new']);
  lookUp(['new']);
  expect(results).toEqual(['old', 'old', 'ENOTFOUND', 'new']);
});
