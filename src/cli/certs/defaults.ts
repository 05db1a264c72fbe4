/** How long the certificate of a node is valid. */
export const CERTIFICATE_DAYS = 365;
/** Every certificate of a node has these hosts, so that commands work on its own machine. */
export const LOOPBACK = ['localhost', '127.0.0.1', '::1'];
