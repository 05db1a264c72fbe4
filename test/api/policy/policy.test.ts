import { BlockList } from 'node:net';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import {
  checkPolicy,
  EVERY,
  mayAdminister,
  policyMistake,
  type RequestContext,
  rightsOf,
} from '../../../src/api/policy/index.ts';
import { matches, patternOf } from '../../../src/api/policy/pattern.ts';
import { PolicyCache } from '../../../src/api/policy/policy-cache.ts';
import {
  allow,
  arn,
  callerWith,
  deny,
  EVERYTHING,
  policy,
  variable,
} from '../../support/policies.ts';

function verdict(facts: RequestContext, ...asked: Parameters<typeof rightsOf>) {
  const rights = rightsOf(...asked);
  return typeof rights === 'string' ? rights : rights(facts);
}

const holds = (condition: object, facts: RequestContext, name = 'ann') =>
  verdict(facts, callerWith(name, allow('*', '*', condition)), 'dynamodb:Query', arn('tab')) ===
  'allowed';

const like = (pattern: string, text: string) =>
  new RegExp(`^${pattern.replaceAll('?', '.').replaceAll('*', '.*')}$`, 'u').test(text);
const some = <T>(...values: T[]) => fc.subarray(values, { minLength: 1, maxLength: 2 });

const condition = fc.record({
  set: fc.constantFrom('', 'ForAllValues:', 'ForAnyValue:'),
  operator: fc.constantFrom(
    'StringEquals',
    'StringNotEquals',
    'StringLike',
    'StringNotLike',
    'StringEqualsIgnoreCase',
  ),
  suffix: fc.constantFrom('', 'IfExists'),
  wanted: some('a', 'A', 'a*', '?', variable('aws:username')),
});
const statement = fc.record({
  effect: fc.constantFrom('Allow', 'Allow', 'Allow', 'Deny'),
  action: fc.constantFrom('Action', 'Action', 'NotAction'),
  actions: some('*', 'dynamodb:*Item', 'DynamoDB:getitem', 'dynamodb:Quer?'),
  resource: fc.constantFrom('Resource', 'Resource', 'NotResource'),
  resources: some('*', arn('tab'), arn('t*'), arn('*/index/*'), arn(variable('aws:username'))),
  conditions: fc.uniqueArray(condition, { maxLength: 2, selector: ({ operator }) => operator }),
});
type Drawn = typeof statement extends fc.Arbitrary<infer T> ? T : never;

function jsonOf(one: Drawn): object {
  const blocks = one.conditions.map(({ set, operator, suffix, wanted }) => [
    set + operator + suffix,
    { [set ? 'dynamodb:Attributes' : 'dynamodb:Select']: wanted },
  ]);
  return {
    Effect: one.effect,
    [one.action]: one.actions,
    [one.resource]: one.resources,
    Condition: blocks.length > 0 ? Object.fromEntries(blocks) : undefined,
  };
}

/** The rules of the IAM user guide, written down without regard to speed. */
function applies(one: Drawn, action: string, resource: string, values: readonly string[]): boolean {
  const filled = (text: string) => text.replace(variable('aws:username'), 'ann');
  if (
    one.actions.some((each) => like(each.toLowerCase(), action.toLowerCase())) !==
    (one.action === 'Action')
  )
    return false;
  if (one.resources.some((each) => like(filled(each), resource)) !== (one.resource === 'Resource'))
    return false;
  return one.conditions.every(({ set, operator, suffix, wanted }) => {
    const texts = wanted.map(filled);
    const fits = (value: string) =>
      ({
        StringEquals: texts.includes(value),
        StringNotEquals: !texts.includes(value),
        StringLike: texts.some((text) => like(text, value)),
        StringNotLike: texts.every((text) => !like(text, value)),
        StringEqualsIgnoreCase: texts.some((text) => text.toUpperCase() === value.toUpperCase()),
      })[operator];
    if (suffix && values.length === 0) return true;
    if (set) return set === 'ForAllValues:' ? values.every(fits) : values.some(fits);
    return values[0] === undefined ? operator.includes('Not') : fits(values[0]);
  });
}

test('[Z1] policies of a key, a session and a table decide as a naive evaluator does', async () => {
  const statements = fc.array(statement, { minLength: 1, maxLength: 3 });
  const perhaps = fc.option(statements, { freq: 2, nil: undefined });
  const seen = new Set<string>();
  await fc.assert(
    fc.property(
      statements,
      perhaps,
      perhaps,
      fc.constantFrom('dynamodb:GetItem', 'dynamodb:PutItem', 'dynamodb:Query'),
      fc.constantFrom('tab', 'Tab', 'ann', 'tab/index/by-x').map(arn),
      fc.subarray(['a', 'ann', 'b', 'bob']),
      (key, session, table, action, resource, values) => {
        const has = (effect: string, all: Drawn[] = []) =>
          all.some((one) => one.effect === effect && applies(one, action, resource, values));
        const expected =
          ![key, session, table].some((all) => has('Deny', all)) &&
          (has('Allow', key) || has('Allow', table)) &&
          (!session || has('Allow', session));
        const policies = (session ? [key, session] : [key]).map((all) =>
          policy(...all.map(jsonOf)),
        );
        const ofTable =
          table && policy(...table.map((one) => ({ ...jsonOf(one), Principal: '*' })));
        const found = verdict(
          { attributes: values, select: values[0] },
          { ...callerWith('ann'), policies },
          action,
          resource,
          ofTable === undefined ? undefined : { text: ofTable },
        );
        seen.add(found);
        return (found === 'allowed') === expected;
      },
    ),
    { numRuns: 800 },
  );
  expect(seen.size).toBe(6);
});

test('[J2] wildcards match as regular expressions do, and end where those would not', async () => {
  const text = (...units: string[]) => fc.string({ unit: fc.constantFrom(...units), maxLength: 6 });
  await fc.assert(
    fc.property(
      text('a', 'b', '😀', '*', '?'),
      text('a', 'b', '😀', '*'),
      (pattern, value) => matches(patternOf(pattern), value) === like(pattern, value),
    ),
    { numRuns: 2000 },
  );
  expect(matches(patternOf(`${'*a'.repeat(500)}b`), 'a'.repeat(4096))).toBe(false);
});

const when = (Condition: object) => policy({ ...EVERYTHING, Condition });

test.each([
  ['not valid JSON', '{'],
  ['must be an object', '[]'],
  ['Statement is empty', policy()],
  ['more than 6144 bytes', policy({ ...EVERYTHING, Sid: 'é'.repeat(3100) })],
  [
    'Effect is given twice',
    policy(EVERYTHING).replace('"Effect"', '"Effect":"Deny","\\u0045ffect"'),
  ],
  ['Effect must be', policy({ ...EVERYTHING, Effect: 'allow' })],
  ['the member Conditions', policy({ ...EVERYTHING, Conditions: {} })],
  ['the member Principal', policy({ ...EVERYTHING, Principal: '*' })],
  ['either Action or NotAction', policy({ ...EVERYTHING, NotAction: '*' })],
  ['dynamodb:DeletTable is unknown', policy(EVERYTHING, deny('DeletTable'))],
  [
    'matches no table',
    policy({ ...EVERYTHING, Resource: 'arn:aws:dynamodb:us-east-1:*:tables/t' }),
  ],
  ['matches no table', policy({ ...EVERYTHING, Resource: 'orders' })],
  ['flotilla:ChangeKey is unknown', policy({ ...EVERYTHING, Action: 'flotilla:ChangeKey' })],
  ['unknown variable', policy(allow('*', variable('aws:nobody')))],
  ['2012-10-17', JSON.stringify({ Statement: allow('*', variable('aws:username')) })],
  ['operator constructor is unknown', when({ constructor: { 'aws:username': 'a' } })],
  ['key aws:SourceVpc is unknown', when({ StringEquals: { 'aws:SourceVpc': 'a' } })],
  ['neither true nor false', when({ Bool: { 'aws:SecureTransport': 'yes' } })],
  ...['10.0.0.0/33', '10.0.0.256', '10', '1::2::3', '10.0.0.0/'].map((range) => [
    'not a range',
    when({ IpAddress: { 'aws:SourceIp': range } }),
  ]),
])('[Z1] a policy with a mistake is refused, and denies if it is met: %s', (mistake, text) => {
  expect(policyMistake(text)).toContain(mistake);
  const caller = { ...callerWith('ann'), policies: [text] };
  expect(
    rightsOf(caller, 'dynamodb:GetItem', arn('tab'), {
      text: policy({ ...EVERYTHING, Principal: '*' }),
    }),
  ).toBe('denied-by-key');
});

test('[Z1] ranges of addresses are those of node:net', () => {
  const family = (text: string) => (text.includes(':') ? 'ipv6' : 'ipv4');
  for (const [base, bits] of [
    ['10.1.0.0', 17],
    ['0.0.0.0', 0],
    ['10.1.2.3', 32],
    ['2001:db8::', 32],
    ['::1', 128],
  ] as const) {
    const list = new BlockList();
    list.addSubnet(base, bits, family(base));
    for (const address of [
      '10.1.2.3',
      '10.1.128.0',
      '::ffff:10.1.127.255',
      '2001:DB8:1::5',
      '2001:db9::',
      '::1',
    ]) {
      const found = holds(
        { IpAddress: { 'aws:SourceIp': `${base}/${bits}` } },
        { source: { address, isSecure: false } },
      );
      expect([base, address, found]).toEqual([base, address, list.check(address, family(address))]);
    }
  }
});

test('[Z1] a condition that holds for a part of the request denies, and does not allow', () => {
  const onlyA = { StringEquals: { 'dynamodb:Attributes': 'a' } };
  const denying = callerWith('ann', EVERYTHING, deny('*', '*', onlyA));
  for (const attributes of [['a', 'b'], EVERY] as const) {
    expect(holds(onlyA, { attributes })).toBe(false);
    expect(verdict({ attributes }, denying, 'dynamodb:Query', arn('tab'))).toBe('denied-by-key');
  }
});

test('[Z1] Null asks for a key, and the value of a variable is no wildcard', () => {
  const absent = { Null: { 'dynamodb:Select': true } };
  expect([holds(absent, {}), holds(absent, { select: 'COUNT' })]).toEqual([true, false]);
  const own = { StringLike: { 'dynamodb:LeadingKeys': variable('aws:username') } };
  expect(['ann', '*'].map((key) => holds(own, { leadingKeys: [key] }, '*'))).toEqual([false, true]);
});

test('[Z1] the account as a principal is denied as a whole, and allowed nothing by itself', () => {
  const Principal = { AWS: 'arn:aws:iam::000000000000:root' };
  const ann = callerWith('ann', allow('Query'));
  expect(
    rightsOf(ann, 'dynamodb:Scan', arn('t'), { text: policy({ ...allow('*'), Principal }) }),
  ).toBe('not-allowed-by-key');
  expect(
    rightsOf(ann, 'dynamodb:Query', arn('t'), { text: policy({ ...deny('*'), Principal }) }),
  ).toBe('denied-by-table');
  expect(checkPolicy(policy({ ...deny('*'), Principal: { AWS: 'ann' } }), 'resource')).toContain(
    'is unknown',
  );
});

test('[Z1] administration needs an action of its own', () => {
  const secure = {
    ...EVERYTHING,
    Action: 'flotilla:Get*',
    Condition: { Bool: { 'aws:SecureTransport': true } },
  };
  const may = (one: object, isSecure: boolean) =>
    mayAdminister(callerWith('ann', one), 'flotilla:GetStatus', { address: '::1', isSecure });
  expect([may(secure, true), may(secure, false), may(allow('*'), true)]).toEqual([
    true,
    false,
    false,
  ]);
});

test('[B2] sessions share parsed policies, and all that is kept has one bound', () => {
  const kept = new PolicyCache<string>();
  const caller = callerWith('ann', EVERYTHING);
  const table = {};
  const parsed = (name: string) =>
    kept.statements(policy({ ...EVERYTHING, Sid: 'a'.repeat(5_000) }), 'identity', { name });
  const floods = [
    () => {
      for (let i = 0; i < 500; i++) parsed(`${i}`);
    },
    () => {
      for (let i = 0; i < 70_000; i++) kept.set(caller, table, `${i}`, 'allowed');
    },
  ];
  for (const flood of floods) {
    const first = parsed('ann');
    kept.set(caller, table, 'Scan', 'allowed');
    expect(parsed('ann')).toBe(first);
    expect(kept.get(caller, table, 'Scan')).toBe('allowed');
    flood();
    expect(parsed('ann')).not.toBe(first);
    expect(kept.get(caller, table, 'Scan')).toBeUndefined();
  }
});
