// `npm run check`: the linters and the type checks, and then the unit tests if those pass.
import { BUILD, runLanes, runSteps, STATIC_CHECKS, vitestStep } from './steps.mjs';

let failed = await runLanes([BUILD], STATIC_CHECKS);
if (failed.length === 0) failed = await runSteps([vitestStep('unit tests', '--project=unit')]);
process.exitCode = failed.length > 0 ? 1 : 0;
