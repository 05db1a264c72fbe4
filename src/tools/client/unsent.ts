/** The results of OpenSSL's verification, which Node.js reports before it lets any data leave, and its own check of the host's name. */
const REFUSED_CERTIFICATE =
  /^(CERT_|CRL_|UNABLE_TO_|ERROR_IN_(CERT|CRL)_|(DEPTH_ZERO_)?SELF_SIGNED_CERT|INVALID_(CA|PURPOSE)$|PATH_LENGTH_EXCEEDED$|HOSTNAME_MISMATCH$|ERR_TLS_CERT_ALTNAME_)/;

/**
 * Whether an error of Node.js proves that no byte of a request has left. Other errors of TLS do not, since a record may also be damaged after
 * the request. `fetch` has the error as its cause, and a name with several addresses has one error for each.
 */
export function isUnsent(error: unknown): boolean {
  const { code, syscall, cause, errors } = Object(error) as Record<string, unknown>;
  if (Array.isArray(errors) && errors.length > 0) return errors.every(isUnsent);
  // An open connection fails with ECONNREFUSED, too, if a firewall has begun to reject its packets.
  if (syscall !== undefined) return syscall === 'connect' || syscall === 'getaddrinfo';
  if (typeof code !== 'string') return cause !== undefined && isUnsent(cause);
  return code === 'ECONNREFUSED' || REFUSED_CERTIFICATE.test(code);
}
