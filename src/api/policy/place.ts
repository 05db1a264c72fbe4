/**
 * The region and the account in the ARNs that a node shows. They are only labels: nothing is stored or decided by them. Requests may
 * name any, and policies are matched against ARNs of {@link DEFAULT_PLACE}, so that no flag of a node changes a verdict.
 */
export interface Place {
  readonly region: string;
  readonly account: string;
}

export const REGION = 'local';
export const ACCOUNT = '000000000000';
export const DEFAULT_PLACE: Place = { region: REGION, account: ACCOUNT };

/** The valid values, and the same in words. */
export const PLACE_FORMS: Readonly<Record<keyof Place, readonly [RegExp, string]>> = {
  region: [/^[a-z][a-z0-9-]{0,62}$/, 'a name such as us-east-1'],
  account: [/^\d{12}$/, 'a string of 12 digits'],
};

/** Fills in the defaults. Throws RangeError if a value cannot be part of an ARN. */
export function placeOf({
  region = REGION,
  account = ACCOUNT,
}: { readonly [Name in keyof Place]?: string | undefined }): Place {
  const place = { region, account };
  for (const name of ['region', 'account'] as const) {
    const [form, words] = PLACE_FORMS[name];
    if (typeof place[name] !== 'string' || !form.test(place[name]))
      throw new RangeError(`${name} must be ${words}, not ${JSON.stringify(place[name])}`);
  }
  return place;
}
