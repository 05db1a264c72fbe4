/**
 * Compacts the engine in a directory, and lets strace inject a fault into its own calls when the copy is verified. The arguments are the
 * directory and the fault. It prints how the replacement has ended.
 */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import type { DiskError } from '../../../src/base/ports/index.ts';
import { openLmdb } from '../../../src/platform/lmdb/index.ts';

const [directory = '', fault = ''] = process.argv.slice(2);
const engine = await openLmdb(directory);
engine.onFailure = () => {
  console.log('the engine has failed');
  process.exit(1);
};
const copy = engine.beginCopy();
while ((await copy.step(4 << 20)).phase !== 'verified');
const options = ['-f', '-o', '/dev/null', '-e', `inject=${fault}`, '-p', `${process.pid}`];
const tracer = spawn('strace', options, { stdio: ['ignore', 'ignore', 'pipe'] });
await once(tracer.stderr, 'data');
await copy.replace().then(
  () => console.log('replaced'),
  ({ code }: DiskError) => console.log(`refused ${code}`),
);
tracer.kill();
await once(tracer, 'exit');
await copy.end();
await engine.close();
