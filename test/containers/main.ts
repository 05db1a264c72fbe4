/**
 * `npm run test:containers [NAME…]` builds the image on a real Docker engine, and plays the scenarios of `play.ts` with it and under real
 * kubelets. `lab/lab.sh` says what the machine needs. With `WORK=FOLDER`, the programs and the daemons' logs stay in that folder.
 */
import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { FORMER_COMMIT, formerSources, IMAGE, PROJECT } from './places.ts';

const given = process.env['WORK'];
const work = given ?? mkdtempSync(join(tmpdir(), 'flotilla-containers-'));
process.env['WORK'] = work;
// The terminal signals the present step, too, and its failure leads to the cleanup below.
for (const signal of ['SIGINT', 'SIGTERM']) process.on(signal, () => {});

async function lab(...args: readonly string[]): Promise<void> {
  const step = spawn(join(import.meta.dirname, 'lab/lab.sh'), args, { stdio: 'inherit' });
  const [code] = await once(step, 'exit');
  if (code !== 0) throw new Error(`lab.sh ${args.join(' ')} has failed`);
}

async function play(names: readonly string[]): Promise<void> {
  await lab('inside', 'lab', 'cluster');
  const script = join(import.meta.dirname, 'play.ts');
  await lab('inside', process.execPath, script, ...names);
}

const former = formerSources();
mkdirSync(former, { recursive: true });
const archive = execFileSync('git', ['-C', PROJECT, 'archive', FORMER_COMMIT], {
  maxBuffer: 1 << 28,
});
execFileSync('tar', ['-x', '-C', former], { input: archive });
const sources = { [IMAGE.present]: PROJECT, [IMAGE.former]: former };

try {
  await lab('prepare', ...Object.values(sources));
  await lab('up');
  await lab('inside', 'lab', 'engine');
  for (const [image, folder] of Object.entries(sources)) {
    const options = ['--quiet', '--network', 'none', '--file', join(folder, 'deploy/Dockerfile')];
    await lab('inside', 'docker', 'build', ...options, '--tag', image, folder);
  }
  await lab('inside', 'lab', 'save_images', ...Object.keys(sources));
  const wanted = process.argv.slice(2);
  const others = wanted.filter((name) => name !== 'ipv6');
  if (wanted.length === 0 || others.length > 0) await play(others);
  if (wanted.length === 0 || wanted.includes('ipv6')) {
    await lab('down');
    process.env['FAMILY'] = '6';
    await lab('up');
    await play([]);
  }
} finally {
  await lab('down');
  if (given === undefined) rmSync(work, { recursive: true });
}
