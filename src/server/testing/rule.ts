import { OPERATIONS } from '../../api/dynamodb/index.ts';
import { integer, oneOf, orMessage, type Shape, shape } from '../../base/schema/index.ts';
import type { FaultRule, StreamValue } from '../../public-types.ts';
import type { FaultKind, RuleMember } from './faults/fault-kind.ts';
import { FAULT_KINDS, type SingleFault } from './faults/kinds.ts';
import { THROTTLING_LIMITS } from './faults/throttling.ts';
import { asObject } from './seen-request.ts';

/** Invalid input from a user. The message describes the problem in one line. */
export class ControlError extends Error {
  override readonly name = 'ControlError';
}

const STRICT_KIND: Omit<FaultKind, 'begin'> = { members: ['table', 'seed'] };
const MS_MAX = 2 ** 31 - 1;

const NAME = shape('a name', (value) => typeof value === 'string' && value !== '');

const MEMBERS: Readonly<Record<RuleMember, Shape<unknown>>> = {
  operation: shape(
    'the name of an operation, or a list of them',
    (value) => [value].flat().length > 0,
  ),
  table: NAME,
  index: NAME,
  key: shape(
    `an object with strings, numbers or bytes, such as {"id": "a"} or {"id": {"S": "a"}}`,
    (value) => {
      const values = Object.values(asObject(value));
      return values.length > 0 && values.every((one) => typedOf(one) !== undefined);
    },
  ),
  skip: integer(0),
  times: integer(1),
  probability: shape(
    'above 0 and at most 1',
    (value) => typeof value === 'number' && value > 0 && value <= 1,
  ),
  seed: integer(0),
  when: oneOf('before', 'after'),
  limit: oneOf(...THROTTLING_LIMITS),
  ms: integer(1, MS_MAX),
};

function check(name: string, value: unknown, wanted: Shape<unknown>): void {
  const result = orMessage(() => [wanted(value, name)]);
  if (typeof result === 'string') throw new ControlError(`${result}, not ${formatValue(value)}`);
}

/** The rule with a typed key, and without the members that are undefined. Throws {@link ControlError}. */
export function checkedRule(given: unknown): FaultRule {
  const { fault, ...rest } = asObject(given);
  check('fault', fault, oneOf('strict', ...Object.keys(FAULT_KINDS)));
  const kind = fault === 'strict' ? STRICT_KIND : FAULT_KINDS[fault as SingleFault];
  const members = Object.entries(rest).filter(([, value]) => value !== undefined && value !== null);
  for (const [name, value] of members) {
    if (!kind.members.includes(name as RuleMember))
      throw new ControlError(
        `a rule for ${fault} has no member ${name}, only ${kind.members.join(', ')}`,
      );
    check(name, value, MEMBERS[name as RuleMember]);
  }
  const rule = { fault, ...Object.fromEntries(members) } as FaultRule;
  for (const name of kind.needs ?? [])
    if (rule[name] === undefined) throw new ControlError(`a rule for ${fault} needs ${name}`);
  for (const operation of [rule.operation ?? []].flat()) {
    if (kind.operations && !kind.operations.includes(operation))
      throw new ControlError(
        `${fault} happens only to ${kind.operations.join(', ')}, not to ${formatValue(operation)}`,
      );
    if (!OPERATIONS.some(({ name }) => name === operation))
      throw new ControlError(
        `DynamoDB has no operation ${formatValue(operation)}; its names are like PutItem`,
      );
  }
  if (!rule.key) return rule;
  const key = Object.entries(rule.key).map(([name, value]) => [name, typedOf(value)]);
  return { ...rule, key: Object.fromEntries(key) };
}

function typedOf(value: unknown): StreamValue | undefined {
  if (typeof value === 'string') return { S: value };
  if (typeof value === 'bigint' || Number.isFinite(value)) return { N: `${value}` };
  if (ArrayBuffer.isView(value)) return { B: Buffer.from(value as Uint8Array).toString('base64') };
  const [[type, inner] = [], ...others] = Object.entries(asObject(value));
  if (others.length > 0 || !['S', 'N', 'B'].includes(type ?? '')) return undefined;
  if (type === 'B' && ArrayBuffer.isView(inner)) return typedOf(inner);
  return typeof inner === 'string' ? { [type ?? '']: inner } : undefined;
}

const UNITS_MS: Readonly<Record<string, number>> = { ms: 1, s: 1e3, m: 6e4, h: 36e5, d: 864e5 };
const ADVANCE_MS_MAX = 100 * 366 * 864e5;

/** Milliseconds, from a number of them or a text such as `31d`. Throws {@link ControlError}. */
export function checkedDuration(given: unknown): number {
  const [, count, unit = ''] = /^(\d+(?:\.\d+)?)(ms|s|m|h|d)$/.exec(`${given}`) ?? [];
  const ms = Math.round(typeof given === 'number' ? given : Number(count) * (UNITS_MS[unit] ?? 0));
  if (ms >= 0 && ms <= ADVANCE_MS_MAX) return ms;
  throw new ControlError(
    `the time goes forward by a duration like 90s, 15m, 24h or 31d, or by milliseconds, and by at most 100 years, not by ${formatValue(given)}`,
  );
}

function formatValue(value: unknown): string {
  const text = JSON.stringify(value, (_, one) => (typeof one === 'bigint' ? `${one}` : one));
  return (text ?? 'nothing').slice(0, 100);
}
