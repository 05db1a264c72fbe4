import { type Options as OptionsOf, someOf } from '../../harness/options.ts';
import { PUBLISH } from '../../harness/run.ts';
import { PLACES } from '../options.ts';

const ROUTES = ['direct', 'client', 'haproxy'] as const;

/** The options that the rows use. */
export const OPTIONS = {
  via: someOf([...ROUTES, 'etcd'], ROUTES),
  times: 5,
  minutes: { decimal: 10 },
  connections: 64,
  size: 256,
  ...PUBLISH,
  ...PLACES,
};

export type Options = OptionsOf<typeof OPTIONS>;
