// Prints the programs of the engine's threads as JSON, for code that runs from src/ without a build (src/platform/lmdb/thread-sources.ts).
import { bundleThreads } from './bundle.mjs';

process.stdout.write(JSON.stringify(await bundleThreads()));
