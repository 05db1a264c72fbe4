// The parsers and options that commands share. A parser returns the value of an argument, or throws what commander prints.

import { isIPv6 } from 'node:net';
import { InvalidArgumentError, Option } from 'commander';
import { ARN_SCOPE_FORMS } from '../../api/policy/index.ts';
import { MEMORY_LIMIT_MIN } from '../../base/budgets/index.ts';
import type { EntryName } from '../../cluster/group/index.ts';
import { splitAddress } from '../../platform/system/index.ts';
import { REPLICATION_FACTORS, type ReplicationFactor } from '../../state/controller/index.ts';
import { HASH_TEXT } from '../../state/item/index.ts';

/** Each node has a connection to every other one, so that more would cost more than they bring. */
export const PROCESSES_MAX = 64;
export const NAME_LENGTH_MAX = 63;

/** Loads the code of a command when it runs. These commands load the whole server, which would delay the others. */
export function lazily<A extends unknown[]>(
  load: () => Promise<(...args: A) => unknown>,
): (...args: A) => Promise<void> {
  return async (...args) => {
    const run = await load();
    await run(...args);
  };
}

export function endpoint(text: string): string {
  if (!/^https?:\/\//.test(text) || !URL.canParse(text)) {
    throw new InvalidArgumentError('It must be http://HOST:PORT.');
  }
  return text;
}

export function wholeNumber(low: number, high: number): (text: string) => number {
  return (text) => {
    const value = Number(text);
    if (!Number.isInteger(value) || value < low || value > high) {
      throw new InvalidArgumentError(`It must be a whole number from ${low} to ${high}.`);
    }
    return value;
  };
}

/** For an argument or option that may be given several times. Commander calls the parser for each. */
export function repeated<T>(parse: (text: string) => T) {
  return (text: string, before: readonly T[] = []): T[] => [...before, parse(text)];
}

/** For values with commas between them. */
export function listOf<T>(parse: (text: string) => T): (text: string) => T[] {
  return (text) => text.split(',').map((part) => parse(part));
}

export function partOfArns(name: keyof typeof ARN_SCOPE_FORMS): (text: string) => string {
  const [form, words] = ARN_SCOPE_FORMS[name];
  return (text) => {
    if (!form.test(text)) throw new InvalidArgumentError(`It must be ${words}.`);
    return text;
  };
}

export function rootStatus(text: string): number {
  if (text === '200' || text === '400') return Number(text);
  throw new InvalidArgumentError('It must be 200 or 400.');
}

export function processCount(text: string): number | 'auto' {
  if (text === 'auto') return text;
  if (/^\d+$/.test(text) && Number(text) >= 1 && Number(text) <= PROCESSES_MAX) return Number(text);
  throw new InvalidArgumentError(`It must be auto, or a whole number from 1 to ${PROCESSES_MAX}.`);
}

export function entries(text: string, before: readonly EntryName[] = []): readonly EntryName[] {
  return [...before, ...text.split(',').map(entry)];
}

function entry(text: string): EntryName {
  const [, ...numbers] = /^(\d{1,10}):(\d{1,15}):(\d{1,15})$/.exec(text) ?? [];
  const [group, index, term] = numbers.map(Number);
  if (group === undefined || index === undefined || term === undefined) {
    throw new InvalidArgumentError('It must be GROUP:INDEX:TERM, as the node has named it.');
  }
  return { group, index, term };
}

export function minutes(text: string): number {
  const value = Number(text);
  if (!(value > 0 && value <= 100_000)) throw new InvalidArgumentError('It must be above 0.');
  return value;
}

export function names(text: string): string[] {
  return text === 'none' ? [] : text.split(',');
}

export function port(text: string): number {
  return wholeNumber(1, 65_000)(text);
}

export function address(text: string): string {
  let port = 0;
  try {
    ({ port } = splitAddress(text));
  } catch {}
  if (port === 0) throw new InvalidArgumentError('It must be HOST:PORT.');
  return text;
}

/** Returns a name or an IP address as it is written before a port. */
export function host(text: string): string {
  const bare = text.replace(/^\[(.*)\]$/, '$1');
  if (isIPv6(bare)) return `[${bare}]`;
  if (/^[\w.-]+$/.test(text)) return text;
  throw new InvalidArgumentError('It must be a name or an IP address, without a port.');
}

/** Parses an argument that can be given several times. */
export function assignments(
  text: string,
  before: Readonly<Record<string, string>> = {},
): Record<string, string> {
  const at = text.indexOf('=');
  if (at < 1) throw new InvalidArgumentError('It must be NAME=VALUE.');
  return { ...before, [text.slice(0, at)]: text.slice(at + 1) };
}

/** Parses origins in the form in which browsers write them in the header `Origin`. */
export function webSites(text: string): string[] {
  return text.split(',').map((site) => {
    const url = URL.canParse(site) ? new URL(site) : undefined;
    const isSite = url !== undefined && url.href === `${url.origin}/`;
    if (isSite && /^https?:$/.test(url.protocol)) return url.origin;
    throw new InvalidArgumentError('It must be http://HOST:PORT,… without a path.');
  });
}

/** Parses the address at which a node is reached by the others. */
export function peerAddress(text: string): string {
  const { host } = splitAddress(address(text));
  if (host !== '0.0.0.0' && host !== '::') return text;
  throw new InvalidArgumentError(`Other nodes cannot reach this one at ${host}.`);
}

/** A host as it is written before a port, and the port if one was given. */
export interface Advertised {
  readonly host: string;
  readonly port: number | undefined;
}

export function advertised(text: string): Advertised {
  const whole = isIPv6(text) ? `[${text}]` : text;
  const [, host, digits] = /^([\w.-]+|\[[\da-f:.]+\])(?::([1-9]\d*))?$/i.exec(whole) ?? [];
  if (host === undefined || !URL.canParse(`http://${whole}`))
    throw new InvalidArgumentError('It must be HOST or HOST:PORT.');
  if (['0.0.0.0', '[::]'].includes(new URL(`http://${whole}`).hostname))
    throw new InvalidArgumentError(`Nobody can reach this node at ${host}.`);
  return { host, port: digits === undefined ? undefined : Number(digits) };
}

/** Returns 0 for a text that is no duration. */
function millisecondsIn(text: string): number {
  const [, count = 0, unit = ''] = /^(\d+)([smhd])$/.exec(text) ?? [];
  return Number(count) * ({ s: 1_000, m: 60_000, h: 3_600_000, d: 86_400_000 }[unit] ?? 0);
}

/** Returns milliseconds. */
export function duration(text: string): number {
  const ms = millisecondsIn(text);
  if (!(ms > 0)) throw new InvalidArgumentError('It must be like 90s, 5m or 1h.');
  return ms;
}

/** All durations of one command count back from the same instant. */
const STARTED_AT = Date.now();

/**
 * Parses one of the words, a time, or a duration that says how long ago the time was. A time is returned in milliseconds since the Unix
 * epoch, with its microseconds as a fraction.
 */
export function timeOr<const Word extends string = never>(
  ...words: readonly Word[]
): (text: string) => NoInfer<Word> | number {
  return (text) => {
    const word = words.find((one) => one === text);
    if (word) return word;
    const agoMs = millisecondsIn(text);
    if (agoMs > 0 && agoMs < STARTED_AT) return STARTED_AT - agoMs;
    const [, micros = ''] = /\.\d{3}(\d{1,3})/.exec(text) ?? [];
    const ms = Date.parse(text) + Number(`0.${micros}`);
    // Without a zone, the time would depend on the machine.
    if (/^\d{4}-\d\d-\d\dT[\d:.]+(Z|[+-]\d\d:\d\d)$/.test(text) && ms >= 0) {
      // Date.parse takes 31 November for 1 December.
      const day = text.slice(0, 'YYYY-MM-DD'.length);
      if (new Date(day).toISOString().startsWith(day)) return ms;
      throw new InvalidArgumentError(`There is no day ${day}.`);
    }
    const forms = [...words, 'a time like 2026-01-31T12:00:00Z'].join(', ');
    throw new InvalidArgumentError(`It must be ${forms}, or how long ago, like 10m.`);
  };
}

/** A duration or 0s. Returns milliseconds. */
export function pause(text: string): number {
  return text === '0s' ? 0 : duration(text);
}

export function hash(text: string): string {
  if (!HASH_TEXT.test(text)) {
    throw new InvalidArgumentError('It must be 16 hex digits in lower case.');
  }
  return text;
}

export function nodeName(text: string): string {
  if (!/^[A-Za-z0-9][A-Za-z0-9_.-]*$/.test(text) || text.length > NAME_LENGTH_MAX) {
    throw new InvalidArgumentError(
      `A name is 1 to ${NAME_LENGTH_MAX} letters, digits, "_", "." or "-".`,
    );
  }
  return text;
}

export function nodes(text: string): { name: string; address: string }[] {
  const list = text.split(',').map((part) => {
    const at = part.indexOf('=');
    if (at < 1) throw new InvalidArgumentError('It must be NAME=HOST:PORT,NAME=HOST:PORT,…');
    return { name: nodeName(part.slice(0, at)), address: peerAddress(part.slice(at + 1)) };
  });
  for (const field of ['name', 'address'] as const) {
    if (new Set(list.map((node) => node[field])).size < list.length) {
      throw new InvalidArgumentError(`Two nodes have the same ${field}.`);
    }
  }
  return list;
}

/** A size in bytes, from `512MiB`, `2GiB`, `2Gi`, `2G` or `2GB`. All these units are powers of 1024. */
export function memorySize(text: string): number {
  const [, number, unit] = /^(\d+(?:\.\d+)?) ?([MGT])i?B?$/i.exec(text) ?? [];
  const bytes = Math.floor(Number(number) * 1024 ** (2 + 'MGT'.indexOf(unit?.toUpperCase() ?? '')));
  if (bytes >= MEMORY_LIMIT_MIN) return bytes;
  throw new InvalidArgumentError('It must be a size of at least 512MiB, such as 768MiB or 4GiB.');
}

export function replicationFactor(text: string): ReplicationFactor {
  const factor = REPLICATION_FACTORS.find((one) => `${one}` === text);
  if (!factor) throw new InvalidArgumentError(`It must be ${REPLICATION_FACTORS.join(' or ')}.`);
  return factor;
}

export function jsonObject(text: string): object {
  try {
    if (text.trimStart().startsWith('{')) return JSON.parse(text) as object;
  } catch {}
  throw new InvalidArgumentError('It must be an object in JSON.');
}

/** An option for a duration in milliseconds, whose help shows the default as it would be typed. */
export function durationOption(
  flags: string,
  help: string,
  usual: string,
  parse = duration,
): Option {
  return new Option(flags, help).argParser(parse).default(parse(usual), usual);
}
