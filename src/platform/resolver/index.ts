/**
 * The system's resolver behind `HostNames`. There is one for the process, because all its lookups share the threads of libuv.
 *
 * Out: functions for the option `lookup` of sockets and agents.
 */
import dns, { type LookupAddress } from 'node:dns';
import { isIP, type LookupFunction } from 'node:net';
import { HostNames } from '../../base/names/index.ts';
import type { LookupTrouble } from '../../base/ports/index.ts';
import { clearTimeout, nextTick, performance, setTimeout } from '../timers/index.ts';

/** As in `net.connect`. */
const HINTS = process.platform === 'win32' ? 0 : dns.ADDRCONFIG;

const names = new HostNames<LookupAddress>(
  {
    monotonic: () => performance.now(),
    after(delayMs, callback) {
      const timer = setTimeout(callback, delayMs);
      return { cancel: () => clearTimeout(timer) };
    },
  },
  (host, done) => {
    try {
      dns.lookup(host, { all: true, hints: HINTS }, (error, all) =>
        error ? done([], error) : done(all),
      );
    } catch (error) {
      done([], error as Error);
    }
  },
);

/** For requests. A name that is said not to exist is not reached at its last address, which may have a new owner. */
export const lookup = lookupThat((code) => code !== 'ENOTFOUND');

/** For connections between nodes, whose handshake shows who has answered. */
export const peerLookup = lookupThat(() => true);

/** Calls back with the IP addresses of a host, or with the last known ones. Those of IPv6 are in brackets. */
export function resolveHost(host: string, done: (addresses: readonly string[]) => void): void {
  names.resolve(host, (all) =>
    done(all.map(({ address, family }) => (family === 6 ? `[${address}]` : address))),
  );
}

/** See `Network.watchName`. */
export function watchName(host: string): LookupTrouble | undefined {
  return isIP(host) ? undefined : names.watch(host);
}

function lookupThat(outlasts: (code: string | undefined) => boolean): LookupFunction {
  return (host, options, callback) => {
    // Only the agent of an application may ask for one family.
    if (options.family) return dns.lookup(host, options, callback);
    names.resolve(host, (addresses, failure) => {
      const [first] = addresses;
      // A socket does not expect the result within its call.
      nextTick(() => {
        if (!first || (failure && !outlasts(failure.code)))
          callback((failure ?? new Error(`${host} has no address`)) as NodeJS.ErrnoException, []);
        else if (options.all) callback(null, [...addresses]);
        else callback(null, first.address, first.family);
      });
    });
  };
}
