import { LAST_RELEASED, RELEASED } from '../../../test/support/released.ts';
import { namesOf, type Options as OptionsOf, someOf } from '../../harness/options.ts';
import { PLACES } from '../options.ts';
import { EVENTS } from './events.ts';

export const DEFAULTS = {
  minutes: { decimal: 10 },
  gigabytes: { decimal: 2 },
  size: 2_000,
  rows: someOf(namesOf(EVENTS)),
  seed: 1,
  share: { decimal: 1 / 3 },
  rate: 0,
  seconds: 30,
  connections: 64,
  plant: someOf(['lost-write', 'leak'], []),
  release: RELEASED[LAST_RELEASED],
  filled: '',
  out: '',
  ...PLACES,
};

export type Options = OptionsOf<typeof DEFAULTS>;
