import { once } from 'node:events';
import { mkdir, mkdtemp, readdir, rm, symlink, writeFile } from 'node:fs/promises';
import http from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setImmediate } from 'node:timers/promises';
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { afterAll, describe, expect, it, onTestFinished } from 'vitest';
import { Semaphore } from '../../../src/base/budgets/index.ts';
import { type BackupStore, StoreError } from '../../../src/base/ports/index.ts';
import { openStore, type StoreOptions } from '../../../src/platform/object-store/index.ts';
import { expectContract, namesIn } from './contract.ts';

const root = await mkdtemp(join(tmpdir(), 'flotilla-store-'));
afterAll(() => rm(root, { recursive: true }));
const credentialsFile = join(root, 'credentials');
await writeFile(
  credentialsFile,
  '[other]\r\naws_access_key_id=no\r\naws_secret_access_key=no\r\n[default]\r\naws_access_key_id = KEY\r\naws_secret_access_key = secret\r\n',
);
const opened = async (options: StoreOptions) => (await openStore(options)) as BackupStore;
const BYTES = Uint8Array.of(1);

/** A store in front of a server that answers as it is told. */
async function served(answer: http.RequestListener, limitMs?: number): Promise<BackupStore> {
  const server = http.createServer(answer).listen(0, '127.0.0.1');
  await once(server, 'listening');
  onTestFinished(() => {
    server.close();
    server.closeAllConnections();
  });
  const endpoint = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  return opened({ location: 's3://bucket/prefix', endpoint, credentialsFile, limitMs });
}

describe('a directory as the backup store', () => {
  it('keeps, lists and deletes files', async () =>
    expectContract(await opened({ location: join(root, 'new/store') }), 3));

  it('lists and deletes what a writer that was killed has left', async () => {
    const location = join(root, 'killed');
    const left = 'items.01.01234567-0123-0123-0123-0123456789ab.tmp';
    await mkdir(join(location, 'a/b'), { recursive: true });
    await writeFile(join(location, 'a/b', left), 'half');
    const store = await opened({ location });
    for (const name of await namesIn(store, 'a/b')) await store.delete(`a/b/${name}`);
    expect(await readdir(join(location, 'a'))).toEqual([]);
  });

  it('[P8] keeps no bytes of the calls that fail while the mount hangs', async () => {
    setFlagsFromString('--expose-gc');
    const collect = runInNewContext('gc') as () => void;
    const [location, turns] = [join(root, 'hanging'), new Semaphore(1)];
    const endHang = await turns.take();
    const store = await opened({ location, turns, limitMs: 1 });
    const failed = async () => {
      const bytes = new Uint8Array(1_000);
      expect(await store.put('a/late', bytes).catch(String)).toContain('no answer within');
      return new WeakRef(bytes);
    };
    const held = await failed();
    await setImmediate();
    collect();
    expect(held.deref()).toBeUndefined();
    endHang();
    expect(await namesIn(await opened({ location, turns }), 'a')).toEqual([]);
  });

  it('[P1] [SEC-I1] lets no name and no symbolic link lead outside', async () => {
    const [location, outside] = [join(root, 'inside'), join(root, 'outside')];
    await Promise.all([mkdir(join(location, 'a'), { recursive: true }), mkdir(outside)]);
    await writeFile(join(outside, 'file'), 'private');
    await symlink(outside, join(location, 'link'));
    await symlink(join(outside, 'file'), join(location, 'a/link'));
    const store = await opened({ location });
    for (const name of [
      '../outside/file',
      'a/../../outside/file',
      join(outside, 'file'),
      'a\\..\\x',
      'a//b',
      '',
      'link/file',
    ]) {
      for (const call of [
        () => store.put(name, BYTES),
        () => store.get(name, 99),
        () => store.delete(name),
        () => namesIn(store, name),
      ])
        await expect(call(), name).rejects.toThrow(StoreError);
    }
    await expect(store.get('a/link', 99)).rejects.toThrow(StoreError);
    expect(await readdir(outside)).toEqual(['file']);
  });
});

describe('a bucket as the backup store', () => {
  it('[P1] [SEC-I2] follows no redirect, and takes no other 404 for a missing file', async () => {
    const asked: string[] = [];
    const store = await served(({ url = '', headers }, response) => {
      asked.push(`${url} ${/Credential=(\w+)/.exec(headers.authorization ?? '')?.[1]}`);
      response
        .writeHead(url.endsWith('moved') ? 307 : 404, { location: '/elsewhere' })
        .end('<Error><Code>NoSuchBucket</Code></Error>');
    });
    await expect(store.get('moved', 9)).rejects.toThrow('the service answers 307');
    await expect(store.get('file', 9)).rejects.toThrow('404 NoSuchBucket');
    expect(asked).toEqual(['/bucket/prefix/moved KEY', '/bucket/prefix/file KEY']);
  });

  it('[P8] fails a call that is not answered, is cut off, or is answered by something else', async () => {
    await expect((await served(() => {}, 50)).put('file', BYTES)).rejects.toThrow(
      'no answer within',
    );
    const cut = await served((_, response) =>
      response.writeHead(200, { 'content-length': 9 }).write('1234', () => response.destroy()),
    );
    await expect(cut.get('file', 9)).rejects.toThrow(StoreError);
    await expect(
      namesIn(await served((_, response) => response.end('<html>')), 'folder'),
    ).rejects.toThrow('not a complete list');
  });

  it('names the mistake in its options', async () => {
    expect(await openStore({ location: 's3://bucket/../x', credentialsFile })).toContain(
      's3://BUCKET/PREFIX',
    );
    expect(
      await openStore({ location: 's3://bucket', endpoint: 'localhost:9000', credentialsFile }),
    ).toContain('--s3-endpoint');
    expect(
      await openStore({ location: 's3://bucket', credentialsFile: join(root, 'none') }),
    ).toContain('cannot be read');
  });
});
