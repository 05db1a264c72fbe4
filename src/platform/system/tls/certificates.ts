import { X509Certificate } from 'node:crypto';
import type { TLSSocket } from 'node:tls';

/** A node's certificate names its cluster by a subject alternative name: a URI with this beginning. */
export const CLUSTER_URI = 'flotilla://cluster/';

const PEM = /-----BEGIN CERTIFICATE-----[^-]+-----END CERTIFICATE-----/g;

/** The certificates of a PEM file. Throws if there is none, or if the last one is cut off. */
export function certificatesIn(
  text: string,
  file: string,
): readonly [X509Certificate, ...X509Certificate[]] {
  const [first, ...others] = (text.match(PEM) ?? []).map((pem) => {
    try {
      return new X509Certificate(pem);
    } catch {
      throw new Error(`${file} has a damaged certificate`);
    }
  });
  if (text.replace(PEM, '').includes('-----BEGIN CERT')) {
    throw new Error(`${file} has an incomplete certificate`);
  }
  if (first === undefined) throw new Error(`${file} has no certificate in PEM form`);
  return [first, ...others];
}

/** The subject in one line. */
export function subjectOf(certificate: X509Certificate): string {
  // Node.js gives undefined for an empty subject.
  return (certificate.subject ?? '').replaceAll('\n', ', ');
}

/** The names of the clusters for which a certificate was issued. */
export function clusterNamesOf(certificate: X509Certificate): readonly string[] {
  const prefix = `URI:${CLUSTER_URI}`;
  // Node.js escapes the commas within a name, so that one name cannot pass for two.
  return (certificate.subjectAltName ?? '')
    .split(', ')
    .filter((name) => name.startsWith(prefix))
    .map((name) => name.slice(prefix.length));
}

const UNKNOWN_ISSUER = 'is not signed by an authority of --tls-ca';

/** OpenSSL's results of a verification, in words for an operator. */
const FAULTS: Readonly<Record<string, string>> = {
  CERT_HAS_EXPIRED: 'has expired, or its authority has',
  CERT_NOT_YET_VALID: 'is not valid yet',
  INVALID_PURPOSE: 'does not allow both serverAuth and clientAuth',
  CERT_SIGNATURE_FAILURE: UNKNOWN_ISSUER,
  DEPTH_ZERO_SELF_SIGNED_CERT: UNKNOWN_ISSUER,
  SELF_SIGNED_CERT_IN_CHAIN: UNKNOWN_ISSUER,
  UNABLE_TO_GET_ISSUER_CERT_LOCALLY: UNKNOWN_ISSUER,
  UNABLE_TO_VERIFY_LEAF_SIGNATURE: UNKNOWN_ISSUER,
};

/**
 * Why the other side of a finished handshake is not a node of one of these clusters, or undefined
 * if it is one (Z4). Host names are not compared, since nodes may change their addresses.
 */
export function peerRejectionReason(
  socket: TLSSocket,
  clusters: readonly string[],
): string | undefined {
  const certificate = socket.getPeerX509Certificate();
  if (certificate === undefined) return 'it has no certificate';
  const named = `the certificate "${subjectOf(certificate)}"`;
  if (!socket.authorized) {
    const code = String(socket.authorizationError);
    return `${named} ${FAULTS[code] ?? `cannot be verified: ${code}`}`;
  }
  const theirs = clusterNamesOf(certificate);
  if (theirs.some((name) => clusters.includes(name))) return undefined;
  if (theirs.length === 0) return `${named} names no cluster: it lacks the URI ${CLUSTER_URI}NAME`;
  return `${named} is for the cluster ${theirs.join(' and ')}, and this is ${clusters.join(' and ')}`;
}
