import { type ArnScope, DEFAULT_ARN_SCOPE } from '../policy/index.ts';
import { ApiError, validationError } from './errors.ts';

export function tableArn({ region, account }: ArnScope, name: string): string {
  return `arn:aws:dynamodb:${region}:${account}:table/${name}`;
}

/** The ARN that is the same on every node: for policies, the audit log, and whatever is stored. */
export function defaultArn(name: string): string {
  return tableArn(DEFAULT_ARN_SCOPE, name);
}

/** A resource that begins with a {@link defaultArn}, as this node shows it. Any other stays as it is. */
export function shownArn(arnScope: ArnScope, resource: string): string {
  return resource.replace(
    defaultArn('').slice(0, -'table/'.length),
    tableArn(arnScope, '').slice(0, -'table/'.length),
  );
}

const NAME_PATTERN = /^[a-zA-Z0-9_.-]+$/;
const PARTITION = /^aws(-cn|-us-gov|-eusc|-iso(-[a-z])?)?$/;
const FIELDS = /^arn:([^:]+):([^:]+):([^:]+):([^:]*):([^:/]+)\/([^/]+)$/;

export const ARN_FORMAT =
  "format is 'arn:<awsPartition>:<vendor>:<region>:<subscriber>:resourceType/resourceName', " +
  'where Resource name must have length less than or equal to 255, Resource name must have length greater than or equal to 3, ' +
  'Resource name must satisfy regular expression pattern: [a-zA-Z0-9_.-]+';
export const MALFORMED_ARN = `Valid ARN ${ARN_FORMAT}`;

interface Fields extends ArnScope {
  readonly partition: string;
  readonly vendor: string;
  readonly type: string;
  readonly name: string;
}

function fieldsOf(arn: string): Fields | undefined {
  const [all, partition = '', vendor = '', region = '', account = '', type = '', name = ''] =
    FIELDS.exec(arn) ?? [];
  return all === undefined ? undefined : { partition, vendor, region, account, type, name };
}

/** The default ARN of a table stays valid when its cluster gets a region and an account. */
function scopeMatches(own: ArnScope, named: ArnScope, what: 'region' | 'account'): boolean {
  const isDefault =
    named.region === DEFAULT_ARN_SCOPE.region && named.account === DEFAULT_ARN_SCOPE.account;
  return isDefault || own.takesAnyArn === true || named[what] === own[what];
}

const WRONG_REGION = 'Invalid AWS region';

/** The constraints of a table's ARN, in the order in which DynamoDB checks them. */
const CONSTRAINTS: readonly (readonly [string, (arn: Fields, own: ArnScope) => boolean])[] = [
  ['Invalid AWS partition', ({ partition }) => PARTITION.test(partition)],
  ['Invalid vendor code', ({ vendor }) => vendor === 'dynamodb'],
  [WRONG_REGION, (arn, own) => scopeMatches(own, arn, 'region')],
  ['Invalid subscriber ID', ({ account }, own) => own.takesAnyArn ?? /^\d{12}$/.test(account)],
  ['Invalid resource type', ({ type }) => type === 'table'],
  ['Table name of ARN must have length greater than or equal to 3', ({ name }) => name.length >= 3],
  [
    'Table name of ARN must have length less than or equal to 255',
    ({ name }) => name.length <= 255,
  ],
  [
    'Table name of ARN must satisfy regular expression pattern: [a-zA-Z0-9_.-]+',
    ({ name }) => NAME_PATTERN.test(name),
  ],
];

export function isArn(text: string): boolean {
  return text.startsWith('arn:');
}

/** The first constraint that the ARN breaks. Undefined: it names a table of this region, in some account. */
export function violatedConstraint(arn: string, own: ArnScope): string | undefined {
  const fields = fieldsOf(arn);
  if (!fields) return MALFORMED_ARN;
  const broken = CONSTRAINTS.find(([, holds]) => !holds(fields, own))?.[0];
  // No region of AWS has the default name, so this is the only message that need not be DynamoDB's.
  return broken === WRONG_REGION && own.region === DEFAULT_ARN_SCOPE.region
    ? `${broken} (this cluster is in ${own.region}: name the table without an ARN, or give all nodes --region and --account)`
    : broken;
}

/** Returns the table's name in an ARN. Any other text is returned unchanged. */
export function tableNameOfArn(nameOrArn: string): string {
  if (!isArn(nameOrArn)) return nameOrArn;
  const fields = fieldsOf(nameOrArn);
  return fields?.type === 'table' ? fields.name : nameOrArn;
}

function accountOf(nameOrArn: string, own: ArnScope): string {
  const fields = isArn(nameOrArn) ? fieldsOf(nameOrArn) : undefined;
  return !fields || scopeMatches(own, fields, 'account') ? own.account : fields.account;
}

/** Throws an ApiError if one of the tables, whose names or ARNs are valid, belongs to another account. */
export function refuseOtherAccounts(tables: readonly string[], own: ArnScope): void {
  const accounts = new Set(tables.map((table) => accountOf(table, own)));
  if (accounts.size > 1)
    throw validationError(
      'Invalid request! All tables in the request must be from a single account.',
    );
  const [account = own.account] = accounts;
  if (account === own.account) return;
  throw new ApiError(
    'AccessDeniedException',
    `Access is denied to the tables of account ${account}. This cluster has the account ${own.account}, which --account sets`,
  );
}

/** Throws an ApiError unless a well-formed ARN is that of a table here, as operations on tables do before anything else. */
export function refuseForeignArn(arn: string, own: ArnScope): void {
  const broken = violatedConstraint(arn, own);
  if (broken === MALFORMED_ARN) return;
  if (broken) throw validationError(`${broken} in '${arn.slice(0, 1024)}'`);
  refuseOtherAccounts([arn], own);
}
