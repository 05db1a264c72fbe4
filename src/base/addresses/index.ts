/**
 * Takes network addresses apart, and recognizes those that mean something else on every machine.
 *
 * In: a host with or without a port, as in an option, the header Host or the source of a connection. An IPv6 address may lack its brackets.
 * Promised: an IP address is recognized in every spelling that the system's resolver accepts. No name is looked up, and `localhost` is the
 * only one that counts as loopback, since others may resolve to any address (W1).
 */

/** A part of an IPv4 address is hexadecimal, octal or decimal. */
const IPV4_PART = /^(?:0x[\da-f]+|(0[0-7]*)|[1-9]\d*)$/;
/** `::` and `::1`, with any number of their zeros written out. */
const IPV6_LOW = /^(?=.*::|(?:\w+:){7})(?:0{0,4}:){2,7}0{0,4}(1?)$/;
/** The form in which an IPv6 socket shows an IPv4 address. */
const IPV4_MAPPED = /^(?:0{0,4}:){2,5}ffff:(?:([\da-f]{1,4}):([\da-f]{1,4})|([\d.]+))$/;

type Scope = 'loopback' | 'unspecified' | undefined;

/** The host of `host:port` or of a header Host, which may have no port. An IPv6 address keeps its brackets. */
export function hostIn(address: string): string {
  return address.replace(/:\d+$/, '');
}

/** The port of `host:port`. */
export function portIn(address: string): string {
  return address.slice(address.lastIndexOf(':') + 1);
}

/** Whether only this machine can reach a listener on this address. */
export function isLoopback(address: string): boolean {
  return scopeOf(address) === 'loopback';
}

/** Whether a listener on this address is on all interfaces. */
export function isUnspecified(address: string): boolean {
  return scopeOf(address) === 'unspecified';
}

/** Whether it is a loopback or an unspecified address, both of which lead every caller to its own machine. */
export function isLoopbackOrUnspecified(address: string): boolean {
  return scopeOf(address) !== undefined;
}

/** The host that a connection to `host` reaches. One to an unspecified address goes to the caller's own machine. */
export function connectableHost(host: string): string {
  if (!isUnspecified(host)) return host;
  return host.includes(':') ? '[::1]' : '127.0.0.1';
}

/** Without brackets, the end of an IPv6 address looks like a port, so the whole text is tried first. */
function scopeOf(address: string): Scope {
  return scopeOfHost(address) ?? scopeOfHost(hostIn(address));
}

function scopeOfHost(given: string): Scope {
  const host = given.toLowerCase().replace(/^\[(.*:.*)\]$/, '$1');
  if (host === 'localhost') return 'loopback';
  const low = IPV6_LOW.exec(host);
  if (low) return low[1] ? 'loopback' : 'unspecified';
  const [, upper, lower = '', dotted = host] = IPV4_MAPPED.exec(host) ?? [];
  const value = ipv4Of(upper === undefined ? dotted : `0x${upper}${lower.padStart(4, '0')}`);
  if (value === 0) return 'unspecified';
  return value !== undefined && value >>> 24 === 127 ? 'loopback' : undefined;
}

/** As in `inet_aton`, the last of up to four parts fills the remaining bytes, so that `127.1` is 127.0.0.1. */
function ipv4Of(host: string): number | undefined {
  const parts = host.split('.');
  if (parts.length > 4) return undefined;
  let value = 0;
  for (const [i, part] of parts.entries()) {
    const match = IPV4_PART.exec(part);
    const own = match?.[1] ? Number.parseInt(part, 8) : Number(part);
    const limit = 256 ** (i === parts.length - 1 ? 4 - i : 1);
    if (!match || own >= limit) return undefined;
    value = value * limit + own;
  }
  return value;
}
