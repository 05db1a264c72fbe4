/** `npm run bench -- NAME [options]` runs one benchmark. README.md explains them. */

import { main } from './harness/command.ts';
import { BENCH } from './suite.ts';

await main(BENCH);
