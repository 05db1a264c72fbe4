// Prints the programs of threads and workers as JSON, for code that runs from src/ without a build (src/platform/programs/index.ts).
import { bundlePrograms } from './bundle.mjs';

process.stdout.write(JSON.stringify(await bundlePrograms()));
