import { createPrivateKey, type KeyObject, type X509Certificate } from 'node:crypto';
import { Duplex } from 'node:stream';
import tls from 'node:tls';
import { RealDate, setImmediate } from '../../timers/index.ts';
import { readTextFile } from '../text-file.ts';
import { certificatesIn, clusterNamesOf, peerRejectionReason, subjectOf } from './certificates.ts';

/** Paths of PEM files. */
export interface TlsFiles {
  /** The certificate, followed by those of intermediate CAs. */
  readonly cert: string;
  readonly key: string;
  /** The CAs of the cluster. Undefined for a certificate that is shown only to clients. */
  readonly ca?: string | undefined;
}

/** The contents of the files at one time, which were checked and fit together. */
export interface Identity {
  readonly options: tls.SecureContextOptions;
  readonly context: tls.SecureContext;
  readonly chain: readonly [X509Certificate, ...X509Certificate[]];
  readonly authorities: readonly X509Certificate[];
  readonly clusters: readonly string[];
}

export interface TlsLog {
  readonly notice: (message: string) => void;
  readonly warn: (message: string) => void;
}

/**
 * The options of both sides of a connection between nodes. OpenSSL verifies the chain, but the
 * connection is refused by `peerRejectionReason`, which can say whose certificate it was.
 */
export const MUTUAL = {
  requestCert: true,
  rejectUnauthorized: false,
  checkServerIdentity: () => undefined,
} as const;

/** A certificate with its key and CAs, which can be replaced while they are used (SEC-T1). */
export class Credentials {
  readonly #files: TlsFiles;
  readonly #log: TlsLog;
  readonly #onDistrust: (() => void)[] = [];
  #identity: Identity;
  #reloaded = Promise.resolve();
  /** Why the files were not usable when they were read last. */
  #fault: string | undefined;

  /** Rejects with the reason, in one line, if the files are not usable. */
  static async load(files: TlsFiles, log: TlsLog): Promise<Credentials> {
    return new Credentials(files, log, await identityOf(files, undefined));
  }

  private constructor(files: TlsFiles, log: TlsLog, identity: Identity) {
    this.#files = files;
    this.#log = log;
    this.#identity = identity;
  }

  get identity(): Identity {
    return this.#identity;
  }

  /** Calls back whenever a CA was removed from the files. */
  onDistrust(callback: () => void): void {
    this.#onDistrust.push(callback);
  }

  /** Reads the files again. If they are not usable, it warns once and keeps the present identity. */
  reload(): Promise<void> {
    this.#reloaded = this.#reloaded
      .then(() => identityOf(this.#files, this.#identity))
      .then(
        (identity) => this.#use(identity),
        (error: Error) => this.#keep(error.message),
      );
    return this.#reloaded;
  }

  #use(identity: Identity): void {
    const before = this.#identity;
    this.#fault = undefined;
    if (identity === before) return;
    this.#identity = identity;
    const [own] = identity.chain;
    const until = new Date(own.validTo).toISOString();
    this.#log.notice(`TLS files were reloaded: "${subjectOf(own)}" is valid until ${until}`);
    const isKept = ({ publicKey }: X509Certificate) =>
      identity.authorities.some((authority) => authority.publicKey.equals(publicKey));
    if (!before.authorities.every(isKept)) for (const callback of this.#onDistrust) callback();
  }

  #keep(fault: string): void {
    if (fault !== this.#fault) this.#log.warn(`the previous TLS files stay in use: ${fault}`);
    this.#fault = fault;
  }
}

/** Returns `present` itself if the contents of the files are the same. */
async function identityOf(files: TlsFiles, present: Identity | undefined): Promise<Identity> {
  const cert = await readPemFile(files.cert);
  const key = await readPemFile(files.key);
  const ca = files.ca === undefined ? '' : await readPemFile(files.ca);
  if (present?.options.cert === cert && present.options.key === key && present.options.ca === ca) {
    return present;
  }
  const chain = certificatesIn(cert, files.cert);
  const [own] = chain;
  const authorities = files.ca === undefined ? [] : certificatesIn(ca, files.ca);
  if (!own.checkPrivateKey(keyIn(key, files.key))) {
    throw new Error(`${files.key} is not the key of ${files.cert}`);
  }
  if (Date.parse(own.validTo) < RealDate.now()) throw new Error(`${files.cert} has expired`);
  if (Date.parse(own.validFrom) > RealDate.now()) throw new Error(`${files.cert} is not valid yet`);
  const options = { cert, key, ca, minVersion: 'TLSv1.2' } as const;
  const context = tls.createSecureContext(options);
  const identity = { options, context, chain, authorities, clusters: clusterNamesOf(own) };
  if (files.ca === undefined) return identity;
  const handshakeProblem = await rehearse(identity, (present ?? identity).clusters);
  if (handshakeProblem !== undefined) throw new Error(`${files.cert}: ${handshakeProblem}`);
  return identity;
}

function readPemFile(file: string): Promise<string> {
  return readTextFile(file).catch(({ code, message }: NodeJS.ErrnoException) => {
    throw new Error(
      code === 'ENOENT' ? `${file} does not exist` : `${file} cannot be read: ${code ?? message}`,
    );
  });
}

function keyIn(text: string, file: string): KeyObject {
  try {
    return createPrivateKey({ key: text, passphrase: '' });
  } catch {
    throw new Error(`${file} has no private key in PEM form without a passphrase`);
  }
}

/** Runs an in-memory handshake of the identity with itself, and returns the reason why other nodes would reject it, if any. */
function rehearse(identity: Identity, clusters: readonly string[]): Promise<string | undefined> {
  const near: Duplex = pipeTo(() => far);
  const far: Duplex = pipeTo(() => near);
  const client = tls.connect({ ...MUTUAL, socket: near, secureContext: identity.context });
  return new Promise<string | undefined>((resolve) => {
    const failed = (error: Error) => resolve(reasonOfTls(error));
    client.on('error', failed);
    const server = tls.createServer({ ...identity.options, ...MUTUAL }, (socket) => {
      socket.on('error', failed);
      resolve(peerRejectionReason(socket, clusters) ?? peerRejectionReason(client, clusters));
    });
    server.on('tlsClientError', failed).emit('connection', far);
  }).finally(() => {
    near.destroy();
    far.destroy();
  });
}

function pipeTo(other: () => Duplex): Duplex {
  return new Duplex({
    read() {},
    write(chunk, _, done) {
      setImmediate(() => {
        other().push(chunk);
        done();
      });
    },
  });
}

/** The message of an error of OpenSSL has codes and source lines, and its reason has not. */
export function reasonOfTls(error: Error & { reason?: string }): string {
  return error.reason ?? error.message;
}
