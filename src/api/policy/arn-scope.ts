/**
 * The region and the account of a node: those of the ARNs that it shows, and that requests may name. Nothing is stored by them, and
 * policies are matched against ARNs of {@link DEFAULT_ARN_SCOPE}, so that no flag of a node changes a verdict.
 */
export interface ArnScope {
  readonly region: string;
  readonly account: string;
  /** Requests may name any region and account. */
  readonly takesAnyArn?: true;
}

type Names = Pick<ArnScope, 'region' | 'account'>;
type GivenNames = { readonly [Name in keyof Names]?: string | undefined };

export const REGION = 'local';
export const ACCOUNT = '000000000000';
export const DEFAULT_ARN_SCOPE: ArnScope = { region: REGION, account: ACCOUNT };

/** The valid values, and the same in words. */
export const ARN_SCOPE_FORMS: Readonly<Record<keyof Names, readonly [RegExp, string]>> = {
  region: [/^[a-z][a-z0-9-]{0,62}$/, 'a name such as us-east-1'],
  account: [/^\d{12}$/, 'a string of 12 digits'],
};

/** Fills in the defaults. Throws RangeError if a value cannot be part of an ARN. */
export function checkedArnScope({ region = REGION, account = ACCOUNT }: GivenNames): Names {
  const arnScope = { region, account };
  for (const name of ['region', 'account'] as const) {
    const [form, words] = ARN_SCOPE_FORMS[name];
    if (typeof arnScope[name] !== 'string' || !form.test(arnScope[name]))
      throw new RangeError(`${name} must be ${words}, not ${JSON.stringify(arnScope[name])}`);
  }
  return arnScope;
}

/** The place of a cluster for tests. If it has neither a region nor an account of its own, the tests may make up their ARNs. */
export function arnScopeForTests(given: GivenNames): ArnScope {
  const arnScope = checkedArnScope(given);
  const isDefault = arnScope.region === REGION && arnScope.account === ACCOUNT;
  return isDefault ? { ...arnScope, takesAnyArn: true } : arnScope;
}
