import { mkdtemp, rm } from 'node:fs/promises';
import net from 'node:net';
import { networkInterfaces, tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, onTestFinished, test, vi } from 'vitest';
import { FlotillaProcess, freePorts, until } from './processes.ts';

const PAGE = 'http://localhost:5173';
const hasLoopback6 = Object.values(networkInterfaces()).some((all) =>
  all?.some(({ address }) => address === '::1'),
);

let root: string;
beforeAll(async () => {
  root = await mkdtemp(join(tmpdir(), 'flotilla-dev-'));
});
afterAll(() => rm(root, { recursive: true, force: true }));

function listTables(host: string, port: number): Promise<Response> {
  return fetch(`http://${host}:${port}/`, {
    method: 'POST',
    headers: {
      'content-type': 'application/x-amz-json-1.0',
      'x-amz-target': 'DynamoDB_20120810.ListTables',
      origin: PAGE,
    },
    body: '{}',
  });
}

test.skipIf(!hasLoopback6).each([[[]], [['--memory']]])(
  '[W2] dev %j answers on both loopback addresses, where they are free, and pages of named sites',
  async (more) => {
    const [first = 0, second = 0] = await freePorts(2);
    const taken = net.createServer((socket) => socket.destroy());
    await new Promise<void>((resolve) => taken.listen(second, '::1', resolve));
    // This is meant for `flotilla start`, and must not reach the nodes of `dev`.
    vi.stubEnv('FLOTILLA_CONFIG', join(root, 'missing.toml'));
    onTestFinished(() => void vi.unstubAllEnvs());
    const dev = new FlotillaProcess([
      ...['dev', '--nodes', '2', '--port', String(first)],
      ...(more.length > 0 ? more : ['--data', join(root, `${first}`)]),
      ...['--cors-origins', `${PAGE},https://app.example/`],
    ]);
    try {
      await until('it is ready', () => dev.stdout.includes('Ctrl-C'));
      for (const [host, port] of [
        ['127.0.0.1', first],
        ['[::1]', first],
        ['127.0.0.1', second],
      ] as const) {
        const answer = await listTables(host, port);
        expect(await answer.json()).toEqual({ TableNames: [] });
        expect(answer.headers.get('access-control-allow-origin')).toBe(PAGE);
      }
      expect(dev.stdout).toContain(`the API is not on [::1]:${second}, too: the port is in use`);
      expect(dev.stdout).not.toContain(`[::1]:${first}`);
      expect(dev.stdout).not.toMatch(/is connected|is the leader/);
    } finally {
      expect(await dev.end('SIGTERM')).toMatchObject({ code: 0 });
      await new Promise((resolve) => taken.close(resolve));
    }
  },
);
