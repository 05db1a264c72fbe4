import type { X509Certificate } from 'node:crypto';
import { isIP } from 'node:net';
import type { Network } from '../../base/ports/index.ts';
import { StartError } from '../../cluster/node/index.ts';
import {
  Credentials,
  subjectOf,
  TlsAcceptor,
  type TlsLog,
  type TlsMode,
  TlsNetwork,
} from '../../platform/system/index.ts';
import { clearInterval, setInterval } from '../../platform/timers/index.ts';
import { type CertificateInfo, DEFAULT_LIMITS, type ListenerTls } from '../http/index.ts';
import { CertificateWatch } from './certificate-watch.ts';
import { systemErrorText } from './system-errors.ts';

/** The paths of PEM files, and the mode (docs/tls.md). */
export interface TlsOptions {
  readonly cert: string;
  readonly key: string;
  readonly ca: string;
  /** Another certificate for the listener of the API. */
  readonly api?: { readonly cert: string; readonly key: string } | undefined;
  /** The default is `require`. */
  readonly mode?: TlsMode | undefined;
}

export interface ServerTls {
  readonly network: Network;
  readonly api: ListenerTls;
  readonly admin: ListenerTls;
  certificates(): readonly CertificateInfo[];
  /** Warns now and after each reload if the certificate that clients get lacks this name or IP address. */
  expectApiHost(host: string): void;
  reload(): Promise<void>;
  /** Reloads files that change, until the returned function is called. */
  watch(): () => Promise<void>;
}

/** The files are read and compared, since events of the file system miss a swap of symbolic links. */
const WATCH_MS = 2_000;

/** Rejects with `StartError` if the files are not usable. */
export async function loadTls(options: TlsOptions, log: TlsLog): Promise<ServerTls> {
  const { mode = 'require' } = options;
  const refuse = (error: unknown): never => {
    throw new StartError(`cannot use TLS: ${systemErrorText(error)}`);
  };
  const node = await Credentials.load(options, log).catch(refuse);
  const api = options.api && (await Credentials.load(options.api, log).catch(refuse));
  const timeoutMs = DEFAULT_LIMITS.headersTimeoutMs;
  const listenerWith = (credentials: Credentials): ListenerTls => ({
    acceptor: new TlsAcceptor({ credentials, isMutual: false, timeoutMs }),
    isRequired: mode === 'require',
  });
  const certificates = () => [
    ...describeCertificates('node', node.identity.chain),
    ...describeCertificates('api', api?.identity.chain ?? []),
    ...describeCertificates('ca', node.identity.authorities),
  ];
  const watch = new CertificateWatch(log.warn);
  let apiHost: string | undefined;
  const check = () => {
    const [certificate] = (api ?? node).identity.chain;
    const isCertified = apiHost === undefined || isValidFor(certificate, apiHost);
    watch.check(certificates(), isCertified ? undefined : apiHost);
  };
  const reload = async () => {
    await node.reload();
    await api?.reload();
    check();
  };
  check();
  return {
    network: new TlsNetwork(node, mode, log.warn),
    api: listenerWith(api ?? node),
    admin: listenerWith(node),
    certificates,
    expectApiHost(host) {
      apiHost = host;
      check();
    },
    reload,
    watch() {
      const timer = setInterval(() => void reload(), WATCH_MS).unref();
      return async () => clearInterval(timer);
    },
  };
}

function isValidFor(certificate: X509Certificate, host: string): boolean {
  return (isIP(host) ? certificate.checkIP(host) : certificate.checkHost(host)) !== undefined;
}

function describeCertificates(name: string, file: readonly X509Certificate[]): CertificateInfo[] {
  return file.map((certificate, at) => ({
    name: at === 0 ? name : `${name}-${at + 1}`,
    subject: subjectOf(certificate),
    notBefore: Date.parse(certificate.validFrom),
    notAfter: Date.parse(certificate.validTo),
  }));
}
