import { PolicyError } from './json.ts';

const MAPPED = 0xffffn;

/** An address in 128 bits. One of IPv4 is mapped (`::ffff:10.0.0.1`), as a listener for both versions reports it. */
export function parseIpAddress(text: string): bigint | undefined {
  const [plain = ''] = text.split('%');
  const halves = (plain.includes(':') ? plain : `::ffff:${plain}`).split('::');
  if (halves.length > 2 || !/[:.]/.test(plain)) return undefined;
  const [head = [], tail = []] = halves.map((half) =>
    half === '' ? [] : half.split(':').flatMap(groupsOf),
  );
  const missing = 8 - head.length - tail.length;
  if (halves.length === 1 ? missing !== 0 : missing < 1) return undefined;
  const groups = [...head, ...new Array<number>(missing).fill(0), ...tail];
  if (groups.some(Number.isNaN)) return undefined;
  return groups.reduce((sum, group) => (sum << 16n) | BigInt(group), 0n);
}

function groupsOf(text: string): number[] {
  if (/^[0-9a-f]{1,4}$/i.test(text)) return [Number.parseInt(text, 16)];
  const bytes = text.split('.').map(Number);
  if (!/^\d{1,3}(\.\d{1,3}){3}$/.test(text) || bytes.some((byte) => byte > 255))
    return [Number.NaN];
  const [a = 0, b = 0, c = 0, d = 0] = bytes;
  return [a * 256 + b, c * 256 + d];
}

/** The test for a range such as `10.0.0.0/8`, or for one address. A range of IPv6 has no addresses of IPv4. */
export function cidrMatcher(text: string): (address: bigint) => boolean {
  const width = text.includes(':') ? 128 : 32;
  const [first = '', bits = String(width), ...rest] = text.split('/');
  const base = parseIpAddress(first);
  if (base === undefined || rest.length > 0 || !/^\d{1,3}$/.test(bits) || Number(bits) > width) {
    throw new PolicyError(`${text} is not a range of IP addresses`);
  }
  const free = BigInt(width - Number(bits));
  const isMapped = base >> 32n === MAPPED;
  return (address) => address >> free === base >> free && (address >> 32n === MAPPED) === isMapped;
}
