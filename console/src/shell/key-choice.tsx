import type { DevState } from '../../../src/server/http/portable.ts';
import { admin, chooseKey, chosenKey } from '../api/index.ts';
import { SelectField, useLoad } from '../ui/index.ts';

const REFRESH_MS = 2_000;

/** With `flotilla dev --separate-keys`, lets the user choose whose cluster the console shows. */
export function KeyChoice() {
  const { data } = useLoad(
    (signal) => admin<DevState>('GET', '/_flotilla/dev', undefined, { signal }),
    [],
    ({ keys }) => keys && REFRESH_MS,
  );
  if (!data?.keys) return null;
  const chosen = chosenKey();
  const choices = new Map(
    [...data.keys, ...(chosen ? [chosen] : [])].map((one) => [`${one.key} in ${one.region}`, one]),
  );
  const names = [...choices.keys()].sort().map((name) => [name, name] as const);
  return (
    <div class="key-choice">
      <SelectField
        label="Tables of the key"
        value={chosen ? `${chosen.key} in ${chosen.region}` : ''}
        options={[['', 'any, local or none'], ...names]}
        onChange={(name) => chooseKey(choices.get(name))}
      />
    </div>
  );
}
