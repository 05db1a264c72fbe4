import { isDeepStrictEqual } from 'node:util';
import { jsonIn } from '../client/index.ts';
import { type Members, membersOf, objectsOf } from '../formats/index.ts';
import type { DeclaredTable } from './declare.ts';
import type { Policies } from './definition.ts';
import { type LiveTable, tagsIn } from './live-table.ts';
import { fixedDifference, planIndexes } from './plan-indexes.ts';
import { RECOVERY } from './recovery.ts';
import { type Step, update } from './step.ts';

/** The steps that make a table what is declared, in their order. There are none if it is that already. */
export function planTable(
  table: DeclaredTable,
  live: LiveTable | undefined,
  omitted: readonly string[],
): Step[] {
  const { name: TableName, input } = table;
  if (!live) {
    const created: LiveTable = {
      description: input,
      hasItems: false,
      recoveryDays: omitted.includes('recovery') ? undefined : 0,
      policies: omitted.includes('policy') ? undefined : { table: policyIn(input) },
    };
    const Tags = omitted.includes('tags') ? undefined : input['Tags'];
    const create: Step = {
      text: 'create the table',
      call: ['CreateTable', { ...input, Tags }],
      ...(membersOf(input['SSESpecification'])['Enabled'] === true && { setting: 'encryption' }),
    };
    return [create, ...planSafeguards(table, created), ...planReplicas(table, created)];
  }
  const { description } = live;
  const reason = fixedDifference(input, description);
  if (reason === undefined)
    return [
      ...planSettings(input, description),
      ...planStream(table, live),
      ...planTags(input, live),
      ...planSafeguards(table, live),
      // These take long, and a policy must not wait for them.
      ...planIndexes(input, description),
      ...planReplicas(table, live),
    ];
  const remove: Step = {
    text: `delete the table, since ${reason}`,
    call: ['DeleteTable', { TableName }],
    loss: { name: TableName, what: `all its items are lost, now ${description['ItemCount']}` },
  };
  const [create, ...rest] = planTable(table, undefined, omitted);
  const loss = lostPolicy(table, live, viewOf(input) ? ['table', 'stream'] : ['table']);
  return [remove, { ...(create as Step), loss }, ...rest];
}

/** A table or a stream that is replaced loses its policy. If the policies were not read, it may have one. */
function lostPolicy(
  { name, input, policies }: DeclaredTable,
  { policies: present }: LiveTable,
  replaced: readonly (keyof Policies)[],
): Step['loss'] {
  const declared = { table: policyIn(input), ...policies };
  if (present && replaced.every((of) => !present[of] || declared[of])) return undefined;
  return { name: `${name}:policy`, what: 'what an old policy denies may then be allowed' };
}

/** Why no plan can make the table what is declared, if that is so. */
export function obstacleOf(
  { input }: DeclaredTable,
  live: LiveTable | undefined,
): string | undefined {
  const reason = live && fixedDifference(input, live.description);
  if (!live || reason === undefined) return undefined;
  const { DeletionProtectionEnabled, Replicas } = live.description;
  const start = `it would have to be deleted, since ${reason}, but it`;
  if (DeletionProtectionEnabled) return `${start} is protected against deletion`;
  return objectsOf(Replicas).length > 0 ? `${start} has replicas in other regions` : undefined;
}

/** A protection that the template does not mention stays. */
function planSettings(wanted: Members, live: Members): Step[] {
  const steps: Step[] = [];
  const { DeletionProtectionEnabled, TableClass = 'STANDARD', SSESpecification } = wanted;
  const isProtected = live['DeletionProtectionEnabled'] ?? false;
  if ((DeletionProtectionEnabled ?? isProtected) !== isProtected) {
    const text = `turn ${isProtected ? 'off' : 'on'} the protection against deletion`;
    steps.push(update(wanted, text, { DeletionProtectionEnabled }));
  }
  if (TableClass !== (membersOf(live['TableClassSummary'])['TableClass'] ?? 'STANDARD'))
    steps.push(update(wanted, `change the class to ${TableClass}`, { TableClass }));
  if (membersOf(SSESpecification)['Enabled'] === true && !live['SSEDescription'])
    steps.push(
      update(wanted, 'turn on encryption', { SSESpecification }, { setting: 'encryption' }),
    );
  return steps;
}

function viewOf({ StreamSpecification }: Members): unknown {
  return membersOf(StreamSpecification)['StreamViewType'];
}

function planStream(table: DeclaredTable, live: LiveTable): Step[] {
  const [wanted, { description }] = [table.input, live];
  const [view, present] = [viewOf(wanted), viewOf(description)];
  // A table gets a stream with its first replica.
  if (view === present || (view === undefined && objectsOf(description['Replicas']).length > 0))
    return [];
  const steps: Step[] = [];
  const change = (text: string, StreamSpecification: unknown, loss: Step['loss']) =>
    steps.push(update(wanted, text, { StreamSpecification }, { loss }));
  const what = `its consumers miss the writes ${view ? 'until the new one begins' : 'from then on'}`;
  const missed = { name: `${table.name}:stream`, what };
  if (present) change(`end the stream of ${present}`, { StreamEnabled: false }, missed);
  const loss = present ? lostPolicy(table, live, ['stream']) : undefined;
  if (view) change(`begin a stream of ${view}`, wanted['StreamSpecification'], loss);
  return steps;
}

/** Tags with the prefixes of AWS and Flotilla are settings that an operator has made, and stay. */
function planTags(wanted: Members, { tags, description }: LiveTable): Step[] {
  if (!tags) return [];
  const ResourceArn = description['TableArn'];
  const declared = tagsIn(wanted['Tags']);
  const set = [...declared].filter(([key, value]) => tags.get(key) !== value);
  const TagKeys = [...tags.keys()].filter(
    (key) => !declared.has(key) && !/^(aws|flotilla):/.test(key),
  );
  const Tags = set.map(([Key, Value]) => ({ Key, Value }));
  const steps: Step[] = [];
  const add = (text: string, operation: string, input: Members) =>
    steps.push({ text, call: [operation, { ResourceArn, ...input }], setting: 'tags' });
  if (TagKeys.length > 0)
    add(`remove the tags ${TagKeys.join(', ')}`, 'UntagResource', { TagKeys });
  if (set.length > 0)
    add(`set the tags ${set.map((tag) => tag.join('=')).join(', ')}`, 'TagResource', { Tags });
  return steps;
}

/** Recovery comes before expiry, so that it has the items that expire. The table's policy may forbid what follows it. */
function planSafeguards(table: DeclaredTable, live: LiveTable): Step[] {
  return [...planRecovery(table, live), ...planExpiry(table, live), ...planPolicies(table, live)];
}

function planRecovery(
  { name: TableName, recoveryDays: days = 0 }: DeclaredTable,
  { recoveryDays: present = days }: LiveTable,
): Step[] {
  if (days === present) return [];
  const specification = {
    PointInTimeRecoveryEnabled: days > 0,
    RecoveryPeriodInDays: days > 0 ? days : undefined,
  };
  const text = days > 0 ? `keep ${days} days for` : 'turn off';
  const what = `its history${days > 0 ? ' beyond that' : ''} is lost`;
  const call = ['UpdateContinuousBackups', { TableName, [RECOVERY]: specification }] as const;
  const loss = days < present ? { name: `${TableName}:recovery`, what } : undefined;
  return [{ text: `${text} point-in-time recovery`, call, loss, setting: 'recovery' }];
}

function planExpiry({ name: TableName, timeToLive }: DeclaredTable, live: LiveTable): Step[] {
  if (timeToLive === live.timeToLive) return [];
  const what = 'items whose time has passed are deleted at once';
  const step = (AttributeName: string, Enabled: boolean): Step => ({
    text: `turn ${Enabled ? 'on' : 'off'} expiry by the attribute ${AttributeName}`,
    call: ['UpdateTimeToLive', { TableName, TimeToLiveSpecification: { AttributeName, Enabled } }],
    loss: Enabled && live.hasItems ? { name: `${TableName}:ttl`, what } : undefined,
  });
  const off = live.timeToLive === undefined ? [] : [step(live.timeToLive, false)];
  return timeToLive === undefined ? off : [...off, step(timeToLive, true)];
}

function policyIn({ ResourcePolicy }: Members): string | undefined {
  return ResourcePolicy as string | undefined;
}

function planPolicies({ name, input, policies }: DeclaredTable, live: LiveTable): Step[] {
  const { policies: present, description } = live;
  if (!present) return [];
  const steps = (of: string, ResourceArn: unknown, Policy?: string, old?: string): Step[] => {
    if (Policy === old || (Policy && old && isDeepStrictEqual(jsonIn(Policy), jsonIn(old))))
      return [];
    const setting = 'policy';
    if (Policy !== undefined) {
      const text = `${old === undefined ? 'set' : 'replace'} the policy of the ${of}`;
      return [{ text, call: ['PutResourcePolicy', { ResourceArn, Policy }], setting }];
    }
    const loss = { name: `${name}:policy`, what: 'what it denies may then be allowed' };
    const text = `delete the policy of the ${of}`;
    return [{ text, call: ['DeleteResourcePolicy', { ResourceArn }], loss, setting }];
  };
  // A new stream has no policy.
  const ofStream = viewOf(input) === viewOf(description) ? present.stream : undefined;
  return [
    ...(viewOf(input)
      ? steps('stream', description['LatestStreamArn'], policies?.stream, ofStream)
      : []),
    ...steps('table', description['TableArn'], policies?.table ?? policyIn(input), present.table),
  ];
}

/** Replicas are only added. A region that is left out of the template keeps its table. */
function planReplicas({ input, elsewhere = [] }: DeclaredTable, live: LiveTable): Step[] {
  const replicas = objectsOf(live.description['Replicas']);
  return elsewhere.flatMap(({ region: RegionName, overrides }) => {
    const present = replicas.find((one) => one['RegionName'] === RegionName);
    if (present?.['ReplicaStatus'] === 'CREATING')
      return { text: `wait until the replica in ${RegionName} is filled` };
    if (present) return [];
    const ReplicaUpdates = [{ Create: { RegionName, ...overrides } }];
    const text = `add a replica in ${RegionName}`;
    return update(input, text, { ReplicaUpdates }, { setting: 'replicas' });
  });
}
