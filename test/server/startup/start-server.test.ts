import { mkdir, mkdtemp, readdir, rm, symlink, writeFile } from 'node:fs/promises';
import { createServer, type Server as NetServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, expect, onTestFinished, test } from 'vitest';
import { TICK_MS } from '../../../src/base/timing/index.ts';
import {
  MemoryStorage,
  type ServerOptions,
  StartError,
  startServer,
} from '../../../src/server/startup/index.ts';
import { isWithin } from '../../../src/server/startup/paths.ts';
import { freePorts } from '../../process/processes.ts';

/** The options of a cluster of one node in memory, with administration on a listener of its own. */
async function alone(): Promise<ServerOptions & { readonly admin: string }> {
  const [http, peer, admin] = (await freePorts(3)).map((port) => `127.0.0.1:${port}`) as [
    string,
    string,
    string,
  ];
  const fail = (error: unknown) => {
    throw error;
  };
  return {
    name: 'n1',
    directory: undefined,
    http,
    peer,
    admin,
    zone: '',
    initialCluster: [{ name: 'n1', address: peer }],
    notice: () => {},
    warn: fail,
    refuse: fail,
    fatal: fail,
  };
}

/** Rejects if another server has the address. */
function listenOn(address: string): Promise<NetServer> {
  const [host, port] = address.split(':');
  return new Promise((resolve, reject) => {
    const server = createServer().once('error', reject);
    server.listen(Number(port), host, () => resolve(server));
  });
}

async function expectFree(addresses: readonly string[]): Promise<void> {
  for (const address of addresses) {
    const server = await listenOn(address);
    await new Promise((resolve) => server.close(resolve));
  }
}

describe('a node that cannot listen', () => {
  test.each(['http', 'peer'] as const)(
    '[C7] is refused before anything is changed if --admin and --%s have one address',
    async (other) => {
      const options = await alone();
      let isOpened = false;
      const wrapEngine: ServerOptions['wrapEngine'] = (engine) => {
        isOpened = true;
        return engine;
      };
      const started = startServer({ ...options, admin: options[other], wrapEngine });
      await expect(started).rejects.toThrow(StartError);
      expect(isOpened).toBe(false);
    },
  );

  test('[C7] leaves no listener open if an address is taken while it starts', async () => {
    const options = await alone();
    const { http, peer, admin } = options;
    let taken: Promise<NetServer> | undefined;
    const wrapEngine: ServerOptions['wrapEngine'] = (engine) => {
      taken = listenOn(admin);
      return engine;
    };
    await expect(startServer({ ...options, wrapEngine })).rejects.toThrow('EADDRINUSE');
    await expectFree([http, peer]);
    (await taken)?.close();
  });
});

test('[C8] a start that fails closes all that it has opened, so that another one can follow', async () => {
  const directory = await mkdtemp(join(tmpdir(), 'flotilla-start-'));
  const options = { ...(await alone()), directory };
  const first = await startServer(options);
  await first.node.whenReady();
  await first.stop();
  const wrapEngine: ServerOptions['wrapEngine'] = (engine) => {
    const { get } = engine;
    // The configuration of a replica is read after the node has begun to listen for others.
    engine.get = (key) => {
      if (key.length === 5 && key.at(-1) === 0x0f) throw new Error('not readable');
      return get.call(engine, key);
    };
    return engine;
  };
  await expect(startServer({ ...options, wrapEngine })).rejects.toThrow('not readable');
  await expectFree([options.http, options.peer]);
  const last = await startServer(options);
  await last.node.whenReady();
  await last.stop();
  await rm(directory, { recursive: true });
});

describe('a path that must be outside the data directory', () => {
  /** `link` leads to `data`. */
  async function directories() {
    const root = await mkdtemp(join(tmpdir(), 'flotilla-outside-'));
    onTestFinished(() => rm(root, { recursive: true }));
    await mkdir(join(root, 'data'));
    await symlink('data', join(root, 'link'));
    return (path: string) => join(root, path);
  }
  const audit = { budgetBytes: 2 ** 20, scope: 'all', isStrict: false } as const;
  const startAndStop = async (options: Partial<ServerOptions>) =>
    (await startServer({ ...(await alone()), warn: () => {}, ...options })).stop();

  test.each([
    ['data', 'data/audit'],
    ['data', 'link'],
    ['data', 'link/audit/new'],
    ['link', 'data/audit'],
  ])('[SEC-O1] with the data in %s, the audit log cannot be in %s', async (data, log) => {
    const at = await directories();
    await expect(
      startAndStop({ directory: at(data), audit: { ...audit, directory: at(log) } }),
    ).rejects.toThrow('outside the data directory');
    expect(await readdir(at('data'))).not.toContain('audit');
  });

  test('[SEC-T2] the master key is found behind a link', async () => {
    const at = await directories();
    await writeFile(at('data/key'), 'ab'.repeat(32));
    await expect(
      startAndStop({ directory: at('data'), masterKey: at('link/key') }),
    ).rejects.toThrow('is in the data directory');
  });

  test('may begin with the name of the data directory', async () => {
    const at = await directories();
    expect(await isWithin(at('data-audit'), at('link'))).toBe(false);
  });
});

test('a node alone is ready before its first tick, also when it restarts', async () => {
  const options: ServerOptions = {
    ...(await alone()),
    memory: new MemoryStorage(),
    wrapClock: (clock) => ({
      ...clock,
      after: (ms, callback) => (ms < TICK_MS / 2 ? clock.after(ms, callback) : { cancel() {} }),
    }),
  };
  for (let starts = 0; starts < 2; starts++) {
    const server = await startServer(options);
    await server.node.whenReady();
    const listed = await server.handle({
      target: 'DynamoDB_20120810.ListTables',
      body: Buffer.from('{}'),
    });
    await server.stop();
    expect(listed.status).toBe(200);
  }
});
