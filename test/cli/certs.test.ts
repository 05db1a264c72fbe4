import { X509Certificate } from 'node:crypto';
import { mkdtempSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import * as fc from 'fast-check';
import { expect, onTestFinished, test } from 'vitest';
import { addCertsCommand } from '../../src/cli/certs/command.ts';
import { createCertificates } from '../../src/cli/certs/create.ts';
import { CommandWithExample } from '../../src/cli/options/help.ts';
import { clusterNamesOf } from '../../src/platform/system/index.ts';
import { makeCertificates } from '../support/certificates.ts';

test('[Z4] a renewal keeps authority, cluster and hosts, and keys are private', async () => {
  const { dir, ca, filesOf, remove } = await makeCertificates(['n1'], 'shop');
  onTestFinished(remove);
  const create = async (hosts: string[]) => {
    await createCertificates([{ name: 'n2', hosts }], { dir, days: 30 });
    return new X509Certificate(readFileSync(filesOf('n2').cert));
  };
  const first = await create(['db.example.com', '10.0.0.2', 'fd00::2:0']);
  const second = await create([]);
  expect(first.subjectAltName).toMatch(
    /^DNS:db.example.com, IP Address:10.0.0.2, .*cluster\/shop$/,
  );
  expect(second.subjectAltName).toBe(first.subjectAltName);
  expect(second.checkIP('::1')).toBe('::1');
  expect(second.serialNumber).not.toBe(first.serialNumber);
  expect(second.verify(new X509Certificate(ca).publicKey)).toBe(true);
  for (const name of ['ca', 'n2']) expect(statSync(filesOf(name).key).mode & 0o777).toBe(0o600);
});

test('[Z4] an authority is never overwritten', async () => {
  const { dir, ca, caFile, issue, remove } = await makeCertificates();
  onTestFinished(remove);
  const program = new CommandWithExample().exitOverride().configureOutput({ writeErr: () => {} });
  addCertsCommand(program);
  for (const name of ['ca', 'CA=host', './ca']) {
    const run = program.parseAsync(['certs', 'create', '--dir', dir, name], { from: 'user' });
    await expect(run).rejects.toThrow('is invalid');
  }
  rmSync(join(dir, 'ca.key'));
  await expect(issue('n2')).rejects.toThrow('ca.key is missing');
  expect(readFileSync(caFile, 'utf8')).toBe(ca);
});

test('[SEC-T2] a node named master does not overwrite the master key', async () => {
  const { dir, issue, remove } = await makeCertificates();
  onTestFinished(remove);
  const [file, key] = [join(dir, 'master.key'), `${'5a'.repeat(32)}\n`];
  writeFileSync(file, key);
  await expect(issue('master')).rejects.toThrow('master.key is not the key of a certificate');
  expect(readFileSync(file, 'utf8')).toBe(key);
});

/** A CA with a random cluster name, and the certificate of n1. */
async function makeUnnamed() {
  const dir = mkdtempSync(join(tmpdir(), 'flotilla-certs-'));
  onTestFinished(() => rmSync(dir, { recursive: true }));
  const create = (names: string[], cluster?: string) =>
    createCertificates(
      names.map((name) => ({ name, hosts: [] })),
      { dir, cluster, days: 30 },
    );
  const clusterOf = (name: string) =>
    clusterNamesOf(new X509Certificate(readFileSync(join(dir, `${name}.crt`)))).join();
  await create(['n1']);
  return { dir, create, clusterOf };
}

test('[Z4] another cluster name for an existing node is refused before anything is written', async () => {
  const { dir, create, clusterOf } = await makeUnnamed();
  const before = clusterOf('n1');
  await expect(create(['n2', 'n1'], 'shop')).rejects.toThrow(
    `n1.crt is for the cluster ${before}, and --cluster shop would lock that node out`,
  );
  expect(clusterOf('n1')).toBe(before);
  expect(readdirSync(dir).sort()).toEqual(['ca.crt', 'ca.key', 'n1.crt', 'n1.key']);
});

test("[Z4] renewed and added nodes get the nodes' cluster name, if the CA has another one", async () => {
  const { create, clusterOf, dir } = await makeUnnamed();
  const random = clusterOf('ca');
  await create(['a', 'b'], 'shop');
  await create(['a', 'n1']);
  expect([clusterOf('a'), clusterOf('n1')]).toEqual(['shop', random]);
  await create(['b', 'c']);
  expect(clusterOf('c')).toBe('shop');
  rmSync(join(dir, 'n1.crt'));
  await create(['d']);
  expect(clusterOf('d')).toBe('shop');
  await create(['x'], 'other');
  await expect(create(['y'])).rejects.toThrow('the clusters other and shop: give --cluster');
});

test('[Z4] a new CA beside existing certificates takes their cluster name', async () => {
  const { create, clusterOf, dir } = await makeUnnamed();
  const before = clusterOf('n1');
  for (const file of ['ca.crt', 'ca.key']) rmSync(join(dir, file));
  await create(['n1', 'n2']);
  expect(['ca', 'n1', 'n2'].map(clusterOf)).toEqual([before, before, before]);
});

test('[Z4] every spelling of an IP address is certified as that address, also after a renewal', async () => {
  const { dir, filesOf, remove } = await makeCertificates();
  onTestFinished(remove);
  const addresses = [
    ...['::ffff:10.0.0.1', '64:ff9b::192.0.2.33', '1:2:3:4:5:6:10.0.0.1', '::', '1::', 'FD00::A'],
    ...['1:0:0:2:0:0:0:3', '10:0:100:0:1000::', '0:1:2:3:4:5:6:0', '1:2:3:4:5:6:7::'],
    ...(await fc.sample(fc.oneof(fc.ipV6(), fc.ipV4()), { numRuns: 200 })),
  ];
  for (const hosts of [addresses, []]) {
    await createCertificates([{ name: 'a', hosts }], { dir, days: 30 });
    const certificate = new X509Certificate(readFileSync(filesOf('a').cert));
    expect(addresses.filter((address) => !certificate.checkIP(address))).toEqual([]);
  }
});

test.each(['a=fe80::1%eth0', 'a=10.0.0.256', 'a=10.0.1', 'a=010.0.0.1'])(
  '%s is refused, since no client could verify it',
  async (node) => {
    const { dir } = await makeUnnamed();
    const program = new CommandWithExample().exitOverride().configureOutput({ writeErr: () => {} });
    addCertsCommand(program);
    const run = program.parseAsync(['certs', 'create', '--dir', dir, node], { from: 'user' });
    await expect(run).rejects.toThrow('is invalid');
  },
);
