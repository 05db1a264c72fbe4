// The library needs this before it is loaded.
import 'reflect-metadata';
import {
  createPrivateKey,
  KeyObject,
  randomBytes,
  webcrypto,
  type X509Certificate,
} from 'node:crypto';
import { isIP } from 'node:net';
import * as x509 from '@peculiar/x509';
import { CLUSTER_URI } from '../../platform/system/index.ts';

/** A certificate and its private key, in PEM form. */
export interface Pair {
  readonly cert: string;
  readonly key: string;
}

export interface NodeSubject {
  readonly name: string;
  readonly cluster: string;
  /** The names and IP addresses at which clients reach the node. */
  readonly hosts: readonly string[];
  readonly days: number;
}

const ALGORITHM = { name: 'ECDSA', namedCurve: 'P-256', hash: 'SHA-256' };
const IPV6_GROUPS = 8;
const DAY_MS = 86_400_000;
const AUTHORITY_DAYS = 3650;
/** Certificates are valid from this long ago, for machines whose clocks are behind. */
const BACKDATED_MS = 3_600_000;

/** Makes a CA. It names the cluster, so that later certificates get the same name. */
export async function issueAuthority(cluster: string): Promise<Pair> {
  const keys = await newKeys();
  const { keyCertSign, cRLSign } = x509.KeyUsageFlags;
  const certificate = await x509.X509CertificateGenerator.createSelfSigned({
    // The old and the new CA of a rotation have different names.
    name: [{ O: [cluster] }, { CN: [`Flotilla CA ${randomBytes(4).toString('hex')}`] }],
    notBefore: new Date(Date.now() - BACKDATED_MS),
    notAfter: new Date(Date.now() + AUTHORITY_DAYS * DAY_MS),
    signingAlgorithm: ALGORITHM,
    keys,
    extensions: [
      new x509.BasicConstraintsExtension(true, 0, true),
      new x509.KeyUsagesExtension(keyCertSign | cRLSign, true),
      new x509.SubjectAlternativeNameExtension([{ type: 'url', value: CLUSTER_URI + cluster }]),
      await x509.SubjectKeyIdentifierExtension.create(keys.publicKey),
    ],
  });
  return pairOf(certificate, keys);
}

/**
 * Makes the certificate of a node, which ends no later than its CA. Strict clients, such as
 * Python from 3.13 on, need the key identifiers.
 */
export async function issueNode(authority: Pair, subject: NodeSubject): Promise<Pair> {
  const { name, cluster, hosts, days } = subject;
  const issuer = new x509.X509Certificate(authority.cert);
  const secret = createPrivateKey(authority.key).export({ type: 'pkcs8', format: 'der' });
  const keys = await newKeys();
  const { serverAuth, clientAuth } = x509.ExtendedKeyUsage;
  const certificate = await x509.X509CertificateGenerator.create({
    subject: [{ O: [cluster] }, { CN: [name] }],
    issuer: issuer.subjectName,
    notBefore: new Date(Date.now() - BACKDATED_MS),
    notAfter: new Date(Math.min(Date.now() + days * DAY_MS, issuer.notAfter.getTime())),
    signingAlgorithm: ALGORITHM,
    publicKey: keys.publicKey,
    signingKey: await webcrypto.subtle.importKey('pkcs8', secret, ALGORITHM, false, ['sign']),
    extensions: [
      new x509.BasicConstraintsExtension(false, undefined, true),
      new x509.KeyUsagesExtension(x509.KeyUsageFlags.digitalSignature, true),
      new x509.ExtendedKeyUsageExtension([serverAuth, clientAuth]),
      new x509.SubjectAlternativeNameExtension([
        ...hosts.map(alternativeName),
        { type: 'url', value: CLUSTER_URI + cluster },
      ]),
      await x509.SubjectKeyIdentifierExtension.create(keys.publicKey),
      await x509.AuthorityKeyIdentifierExtension.create(issuer.publicKey),
    ],
  });
  return pairOf(certificate, keys);
}

/** The library misreads short forms of IPv6 addresses, such as `::ffff:10.0.0.1`, so it gets all eight groups. */
function alternativeName(host: string): x509.JsonGeneralName {
  if (isIP(host) === 0) return { type: 'dns', value: host };
  if (isIP(host) === 4) return { type: 'ip', value: host };
  const [before = [], after = []] = shortForm(host)
    .split('::')
    .map((part) => part.split(':').filter((group) => group !== ''));
  const zeros = Array<string>(IPV6_GROUPS - before.length - after.length).fill('0');
  return { type: 'ip', value: [...before, ...zeros, ...after].join(':') };
}

/** An IPv6 address in hexadecimal groups alone, with the longest run of zeros left out. */
function shortForm(address: string): string {
  return new URL(`http://[${address}]`).hostname.slice(1, -1);
}

/** The names and IP addresses in a certificate. */
export function hostsOf(certificate: X509Certificate): string[] {
  return (certificate.subjectAltName ?? '').split(', ').flatMap((name) => {
    const host = /^(?:DNS|IP Address):(.+)$/.exec(name)?.[1];
    if (host === undefined) return [];
    return isIP(host) === 6 ? shortForm(host) : host;
  });
}

function newKeys(): Promise<webcrypto.CryptoKeyPair> {
  return webcrypto.subtle.generateKey(ALGORITHM, true, ['sign', 'verify']);
}

function pairOf(certificate: x509.X509Certificate, keys: webcrypto.CryptoKeyPair): Pair {
  const key = KeyObject.from(keys.privateKey).export({ type: 'pkcs8', format: 'pem' });
  return { cert: `${certificate.toString('pem')}\n`, key: key.toString() };
}
