import { expect, onTestFinished, test, vi } from 'vitest';
import { RealDate } from '../../../src/platform/timers/index.ts';
import { type ServerOptions, StartError, startServer } from '../../../src/server/startup/index.ts';
import { loadTls } from '../../../src/server/startup/tls.ts';
import { freePorts } from '../../process/processes.ts';
import { makeCertificates } from '../../support/certificates.ts';
import { isAnswered, RawClient } from '../http/helpers.ts';

const at = (port: number) => `127.0.0.1:${port}`;

function get(port: number, path: string, ca?: string): Promise<string> {
  const request = `GET ${path} HTTP/1.1\r\nHost: localhost\r\n\r\n`;
  return new RawClient(port, '127.0.0.1', ca).send(request).until(isAnswered);
}

test('[SEC-T1] every listener has TLS, the API with its own certificate, and expiry is a metric', async () => {
  const [inner, outer] = [await makeCertificates(), await makeCertificates()];
  onTestFinished(inner.remove);
  onTestFinished(outer.remove);
  const [http = 0, also = 0, admin = 0, peer = 0] = await freePorts(4);
  const { cert, key } = outer.filesOf('n1');
  const fail = (error: unknown) => {
    throw error;
  };
  const options: ServerOptions = {
    name: 'n1',
    directory: undefined,
    http: at(http),
    httpAlso: at(also),
    admin: at(admin),
    peer: at(peer),
    zone: '',
    initialCluster: [{ name: 'n1', address: at(peer) }],
    notice: () => {},
    warn: () => {},
    refuse: fail,
    fatal: fail,
  };
  const files = inner.filesOf('n1');
  await expect(startServer({ ...options, tls: { ...files, key } })).rejects.toThrow(StartError);
  const server = await startServer({ ...options, tls: { ...files, api: { cert, key } } });
  onTestFinished(() => server.stop());
  for (const port of [http, also]) expect(await get(port, '/livez', outer.ca)).toContain('200 OK');
  for (const port of [http, also, admin])
    expect(await get(port, '/livez')).toContain('requires TLS');
  expect(await get(peer, '/livez')).toBe('');

  await outer.issue('n1', { days: 7 });
  await server.reloadTls();
  const metrics = await get(admin, '/metrics', inner.ca);
  const samples = metrics.matchAll(
    /^flotilla_certificate_expiry_timestamp_seconds{certificate="(.*)"} (\d+)$/gm,
  );
  const days = [...samples].map(([, name, time]) => [
    name,
    Math.round((Number(time) - Date.now() / 1000) / 86_400),
  ]);
  expect(Object.fromEntries(days)).toEqual({ node: 365, api: 7, ca: 3650 });
});

test('[SEC-T1] the log tells once of each state of a certificate that needs the operator', async () => {
  const made = await makeCertificates();
  onTestFinished(made.remove);
  await made.issue('n1', { days: 7 });
  const lines: string[] = [];
  const log = { warn: (line: string) => void lines.push(line), notice: () => {} };
  const tls = await loadTls(made.filesOf('n1'), log);
  const start = Date.now();
  const after = async (days: number) => {
    vi.spyOn(RealDate, 'now').mockReturnValue(start + days * 86_400_000);
    await tls.reload();
    await tls.reload();
    return lines.splice(0).join('\n');
  };
  onTestFinished(() => void vi.restoreAllMocks());
  expect(await after(1)).toBe('');
  expect(await after(6)).toMatch(/^the certificate "node" .* expires on [^\n]*$/);
  expect(await after(8)).toMatch(/^the certificate "node" .* expired on .*new connections fail$/);
  expect(await after(-1)).toMatch(
    /"node" .* is not valid before .*\n.*"ca" .* is not valid before/,
  );
  expect(await after(0)).toBe('');
  tls.expectApiHost('db.invalid');
  expect(await after(0)).toMatch(/^the certificate of the API is not valid for db.invalid[^\n]*$/);
});
