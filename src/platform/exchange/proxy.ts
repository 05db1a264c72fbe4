import { BlockList, isIP } from 'node:net';

/**
 * The proxy that HTTPS_PROXY names, unless the URL is not https, or its host is on loopback or in NO_PROXY. A proxy of another kind, such
 * as SOCKS, is assumed to be meant for other programs.
 */
export function proxyFor({ protocol, hostname, port }: URL): URL | undefined {
  if (protocol !== 'https:') return undefined;
  const exceptions = `localhost,127.0.0.0/8,::1,${variable('no_proxy')}`.toLowerCase();
  const host = hostname.replace(/^\[|\]$/g, '');
  const isExcepted = exceptions.split(/[\s,]+/).some((entry) => covers(entry, host, port || '443'));
  return isExcepted ? undefined : namedProxy();
}

/** Whether HTTPS_PROXY is set to something that {@link proxyFor} ignores. */
export function hasUnusableProxy(): boolean {
  return variable('https_proxy') !== '' && namedProxy() === undefined;
}

function namedProxy(): URL | undefined {
  const given = variable('https_proxy');
  const text = given.includes('://') ? given : `http://${given}`;
  return /^https?:/i.test(text) && URL.canParse(text) ? new URL(text) : undefined;
}

function variable(name: string): string {
  return (process.env[name] || process.env[name.toUpperCase()] || '').trim();
}

/** An entry is `*`, a domain with all its hosts, an address or a network. A domain or an address may have a port. */
function covers(entry: string, host: string, port: string): boolean {
  if (entry === '*' || entry === host) return true;
  const [, network = '', bits] = /^(.+)\/(\d+)$/.exec(entry) ?? [];
  if (bits !== undefined) {
    const version = isIP(network);
    if (version === 0 || isIP(host) !== version || Number(bits) > (version === 4 ? 32 : 128))
      return false;
    const family = version === 4 ? 'ipv4' : 'ipv6';
    const list = new BlockList();
    list.addSubnet(network, Number(bits), family);
    return list.check(host, family);
  }
  const [, address, domain, only = port] =
    /^(?:\[(.+)\]|(?:\*?\.)?([^:]+))(?::(\d+))?$/.exec(entry) ?? [];
  const name = address ?? domain;
  return name !== undefined && only === port && (host === name || host.endsWith(`.${name}`));
}
