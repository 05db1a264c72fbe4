import { once } from 'node:events';
import http from 'node:http';
import type { AddressInfo } from 'node:net';
import { json } from 'node:stream/consumers';
import { afterEach, expect, onTestFinished, test, vi } from 'vitest';
import { restore } from '../../src/cli/backups/restore.ts';
import { AdminClient } from '../../src/cli/client/admin-client.ts';

const ANSWERS: Record<string, object> = {
  plan: { source: { backup: 'b' }, time: 0, tables: ['ships'], omissions: [] },
  'restore-table': { id: 1, notes: [] },
};
const STATUS = { nodes: [], groups: [], tables: [{ name: 'ships', status: 'ACTIVE' }] };
const LINE = '1 table left, 100 % of their items loaded';
/** Longer than the pause between two lines of progress. */
const POLL_MS = 10_000;

/** A node whose restore has loaded its items, and fills an index until `isDone`. `failure` handles the requests for the progress of the index. */
async function restoringNode(
  failure: (response: http.ServerResponse) => void,
  isDone: () => boolean,
): Promise<string> {
  const answer = async (request: http.IncomingMessage): Promise<object> => {
    if (request.url === '/_flotilla/status') return STATUS;
    if (request.method === 'POST') {
      const { kind } = (await json(request)) as { kind: string };
      return { outcome: 'done', ...ANSWERS[kind] };
    }
    vi.setSystemTime(Date.now() + POLL_MS);
    return { restores: isDone() ? [] : [{ id: 1, table: 'ships', done: 1 }], failures: [] };
  };
  const server = http.createServer((request, response) => {
    if (request.url === '/_flotilla/status?limit=0') failure(response);
    else void answer(request).then((body) => response.end(JSON.stringify(body)));
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => server.close().closeAllConnections());
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
}

afterEach(() => {
  vi.useRealTimers();
  vi.restoreAllMocks();
});

test.each<[string, (response: http.ServerResponse) => void]>([
  ['loses its connection', (response) => response.destroy()],
  ['gets the error page of a proxy', (response) => response.writeHead(502).end('Bad Gateway')],
  ['is refused', (response) => response.writeHead(403).end('{"message":"not allowed"}')],
])(
  'a restore shows its progress and finishes if a request for the status %s',
  async (_, failure) => {
    vi.useFakeTimers({ toFake: ['Date'] });
    const stdout = vi.spyOn(console, 'log').mockImplementation(() => {});
    const stderr = vi.spyOn(console, 'error').mockImplementation(() => {});
    const endpoint = await restoringNode(failure, () => stderr.mock.calls.length > 0);
    await restore('b', { admin: new AdminClient(endpoint), keys: false, wait: true });
    expect(new Set(stderr.mock.calls.flat())).toEqual(new Set([LINE]));
    expect(stdout).toHaveBeenLastCalledWith('1 table restored');
  },
);
