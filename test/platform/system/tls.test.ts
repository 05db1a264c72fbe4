import { once } from 'node:events';
import { cpSync, readFileSync, renameSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import net from 'node:net';
import { join } from 'node:path';
import tls from 'node:tls';
import { describe, expect, onTestFinished, test } from 'vitest';
import type { Network } from '../../../src/base/ports/index.ts';
import {
  Credentials,
  nodeNetwork,
  splitAddress,
  type TlsMode,
  TlsNetwork,
} from '../../../src/platform/system/index.ts';
import type { TlsFiles } from '../../../src/platform/system/tls/credentials.ts';
import { until } from '../../process/processes.ts';
import { makeCertificates } from '../../support/certificates.ts';

async function authority() {
  const made = await makeCertificates();
  onTestFinished(made.remove);
  return made;
}

async function nodeWith(files: TlsFiles, mode: TlsMode = 'require') {
  const warnings: string[] = [];
  const warn = (message: string) => void warnings.push(message);
  const credentials = await Credentials.load(files, { warn, notice: () => {} });
  return { warnings, credentials, network: new TlsNetwork(credentials, mode, warn) };
}

/** Returns the address of a listener that greets at once, as a node does. */
async function greeter(network: Network): Promise<string> {
  const listener = await network.listen('127.0.0.1:0', (connection) => ({
    onOpen: () => connection.send([Buffer.from('welcome')]),
    onData: () => {},
    onClose: () => {},
  }));
  onTestFinished(() => listener.close());
  return listener.address;
}

/** Resolves with the greeting, or with `nothing`. The connection stays open. */
function dial(network: Network, address: string, onClose = () => {}): Promise<string> {
  return new Promise((resolve) => {
    const connection = network.connect(address, {
      onOpen: () => {},
      onData: (chunk) => resolve(Buffer.from(chunk).toString()),
      onClose: () => {
        resolve('nothing');
        onClose();
      },
    });
    connection.send([Buffer.from('hello')]);
  });
}

/** Everything that arrives until the socket closes. */
function received(socket: net.Socket): Promise<string> {
  const chunks: Buffer[] = [];
  socket.on('data', (chunk: Buffer) => chunks.push(chunk)).on('error', () => {});
  return new Promise((resolve) => socket.on('close', () => resolve(chunks.join(''))));
}

describe('TLS between nodes', () => {
  test.each([
    [
      'another cluster of the same authority',
      { cluster: 'other' },
      'is for the cluster other, and this is test',
    ],
    [
      'a cluster whose name holds ours',
      { cluster: 'x, URI:flotilla://cluster/test, y' },
      'names no cluster',
    ],
    ['another authority', undefined, 'is not signed by an authority of --tls-ca'],
    ['the past', { days: -0.01 }, 'has expired'],
  ])('[Z4] a certificate of %s is refused in both directions', async (_, options, reason) => {
    const ours = await authority();
    const theirs = options ? ours : await authority();
    await theirs.issue('stranger', options);
    const { cert, key } = theirs.filesOf('stranger');
    const stranger = {
      cert: readFileSync(cert),
      key: readFileSync(key),
      rejectUnauthorized: false,
    };
    const { network, warnings } = await nodeWith(ours.filesOf('n1'));
    const address = splitAddress(await greeter(network));
    for (let i = 0; i < 2; i++) {
      expect(await received(tls.connect({ ...address, ...stranger }))).toBe('');
    }

    const heard: Promise<string>[] = [];
    const server = tls.createServer(stranger, (socket) => {
      heard.push(received(socket));
      socket.write('welcome');
    });
    await once(server.listen(0, '127.0.0.1'), 'listening');
    const { port } = server.address() as net.AddressInfo;
    expect(await dial(network, `127.0.0.1:${port}`)).toBe('nothing');
    await once(server.close(), 'close');
    expect((await Promise.all(heard)).join('')).toBe('');
    expect(warnings).toEqual([
      expect.stringMatching(`from 127.0.0.1 is refused: .*CN=stranger" ${reason}`),
      expect.stringMatching(`to 127.0.0.1:${port} is refused: .*CN=stranger" ${reason}`),
    ]);
  });

  test('[Z4] a connection without a certificate or without TLS learns nothing', async () => {
    const { ca, filesOf } = await authority();
    const { network, warnings } = await nodeWith(filesOf('n1'));
    const address = await greeter(network);
    expect(await received(tls.connect({ ...splitAddress(address), ca }))).toBe('');
    expect(await dial(nodeNetwork, address)).toBe('nothing');
    expect(await dial(network, await greeter(nodeNetwork))).toBe('nothing');
    expect(warnings).toEqual([
      expect.stringContaining('it has no certificate'),
      expect.stringContaining('it does not use TLS'),
      expect.stringContaining('does not answer with TLS'),
    ]);
  });

  test('[SEC-T1] nodes of neighbouring modes reach each other', async () => {
    const { filesOf } = await authority();
    let before = nodeNetwork;
    for (const mode of ['accept', 'prefer', 'require', 'require'] as const) {
      const { network } = await nodeWith(filesOf('n1'), mode);
      expect(await dial(before, await greeter(network))).toBe('welcome');
      expect(await dial(network, await greeter(before))).toBe('welcome');
      before = network;
    }
  });

  test('[B3] silent connections make room for a node', async () => {
    const { network } = await nodeWith((await authority()).filesOf('n1'));
    const address = await greeter(network);
    const silent = Array.from({ length: 70 }, () => net.connect(splitAddress(address)).resume());
    await Promise.all(silent.map((socket) => once(socket, 'connect')));
    expect(await dial(network, address)).toBe('welcome');
    await until('seven are closed', () => silent.filter(({ closed }) => closed).length === 7);
  });
});

describe('reloading', () => {
  test('[SEC-T1] files that do not fit keep the old ones in use, with one warning', async () => {
    const [ours, other] = [await authority(), await authority()];
    const files = ours.filesOf('n1');
    const { credentials, warnings } = await nodeWith(files);
    const { identity } = credentials;
    const faults: Record<string, () => unknown> = {
      'has no certificate': () => writeFileSync(files.ca, ''),
      'has an incomplete certificate': () =>
        writeFileSync(files.ca, ours.ca + other.ca.slice(0, 99)),
      'is not signed by': () => writeFileSync(files.ca, other.ca),
      'has no private key': () => writeFileSync(files.key, '-----BEGIN PRIV'),
      'is not the key of': () => cpSync(other.filesOf('n1').key, files.key),
      'does not exist': () => renameSync(files.cert, `${files.cert}.old`),
      'has expired': () => ours.issue('n1', { days: -0.01 }),
      'is for the cluster other': () => {
        rmSync(ours.filesOf('n1').cert);
        return ours.issue('n1', { cluster: 'other' });
      },
    };
    for (const [reason, spoil] of Object.entries(faults)) {
      await spoil();
      await Promise.all([credentials.reload(), credentials.reload()]);
      expect(warnings.splice(0)).toEqual([expect.stringContaining(reason)]);
      expect(credentials.identity).toBe(identity);
      writeFileSync(files.ca, ours.ca);
    }
    rmSync(ours.filesOf('n1').cert);
    await ours.issue('n1');
    await credentials.reload();
    expect(credentials.identity.options.cert).toBe(readFileSync(files.cert, 'utf8'));
  });

  test('[SEC-T1] an authority is replaced by a bundle and a swap of links, and its connections end', async () => {
    const [old, next] = [await authority(), await authority()];
    for (const { caFile } of [old, next]) writeFileSync(caFile, old.ca + next.ca);
    const link = join(old.dir, '..data');
    symlinkSync(old.dir, link);
    const node = await nodeWith({
      cert: `${link}/n1.crt`,
      key: `${link}/n1.key`,
      ca: `${link}/ca.crt`,
    });
    const address = await greeter(node.network);
    const { network: behind } = await nodeWith(old.filesOf('n1'));
    let closed = 0;
    expect(await dial(behind, address, () => closed++)).toBe('welcome');

    symlinkSync(next.dir, `${link}_tmp`);
    renameSync(`${link}_tmp`, link);
    await node.credentials.reload();
    expect(await dial(behind, address)).toBe('welcome');
    expect(closed).toBe(0);

    writeFileSync(next.caFile, next.ca);
    await node.credentials.reload();
    await until('the connection ends', () => closed === 1);
    expect(await dial(behind, address)).toBe('nothing');
    expect(await dial((await nodeWith(next.filesOf('n1'))).network, address)).toBe('welcome');
  });
});
