import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { createServer } from 'node:net';
import { describe, expect, onTestFinished, test } from 'vitest';
import { call, FlotillaProcess, freePorts, until } from '../process/processes.ts';
import { isInstalled, run } from './programs.ts';

interface Service {
  readonly command: readonly string[];
  readonly healthcheck: { readonly test: readonly string[] };
  readonly ports: readonly { readonly target: number }[];
  readonly volumes: readonly { readonly source: string; readonly target: string }[];
}

/** Returns the service of the Compose file as it runs outside a container, on a free port. */
async function localService() {
  const file = 'deploy/compose/compose.yaml';
  const config = run('docker-compose', '--file', file, 'config', '--format', 'json');
  const { command, healthcheck, ports, volumes } = JSON.parse(config).services.flotilla as Service;
  // Outside a container the files are at their sources, and the test must not listen on all addresses.
  expect(command).toContain('0.0.0.0');
  const [port = 0] = await freePorts(1);
  const here = (word: string) =>
    volumes.find(({ target }) => target === word)?.source ??
    word.replace(`${ports[0]?.target}`, `${port}`).replace('0.0.0.0', '127.0.0.1');
  const [form, program = '', ...args] = healthcheck.test.map(here);
  expect(form).toBe('CMD');
  const isHealthy = async () => {
    const [code] = await once(spawn(program, args, { stdio: 'ignore' }), 'close');
    return code === 0;
  };
  return { port, command: command.map(here), isHealthy };
}

describe.skipIf(!isInstalled('docker-compose'))('the health check of the Compose file', () => {
  test('passes while its command serves the tables', async () => {
    const { port, command, isHealthy } = await localService();
    expect(await isHealthy()).toBe(false);
    const dev = new FlotillaProcess(command);
    onTestFinished(async () => void (await dev.end('SIGKILL')));
    await until('it is healthy', isHealthy);
    expect((await call(port, 'ListTables', {})).body).toEqual({ TableNames: ['Ships'] });
    expect(await dev.end('SIGTERM')).toMatchObject({ code: 0 });
    expect(await isHealthy()).toBe(false);
  });

  test('fails if its connection is closed without a response', async () => {
    const { port, isHealthy } = await localService();
    const server = createServer((socket) => socket.destroy());
    await once(server.listen(port, '127.0.0.1'), 'listening');
    onTestFinished(() => void server.close());
    expect(await isHealthy()).toBe(false);
  });
});
