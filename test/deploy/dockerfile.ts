import { cpSync, existsSync, mkdirSync, readFileSync, symlinkSync } from 'node:fs';
import { basename, delimiter, dirname, join } from 'node:path';
import { inContainer, mountedNode } from './container.ts';
import { run } from './programs.ts';

// Carries out deploy/Dockerfile without a container engine. This machine's /usr and a given Node.js
// stand in for the base image. An instruction that is not known here fails the test.

const DOCKERFILE = 'deploy/Dockerfile';
/** The directories of a stage that its instructions can write. */
const LAYERS = ['/opt', '/usr/local', '/var'];

/** A stage of the build. The last one is the image. */
export interface Image {
  /** The directory with its files. */
  readonly files: string;
  readonly variables: string[];
  readonly volumes: string[];
  workdir: string;
  user: string;
  entrypoint: readonly string[];
}

/** The major version of Node.js in the base image. */
export function imageNodeVersion(): number {
  return Number(/^ARG NODE_IMAGE=node:(\d+)/m.exec(readFileSync(DOCKERFILE, 'utf8'))?.[1]);
}

/** The mounts that make an image the root file system of a container. */
export function mountsOf(image: Image, node: string, mode: 'ro' | 'rw'): string[] {
  return [
    mountedNode(node).mount,
    ...LAYERS.map((path) => `${image.files}${path}:${path}:${mode}`),
  ];
}

/** `work` is an empty directory, and `node` the program of Node.js, with npm beside it. */
export function buildImage(work: string, node: string): Image {
  const lines = readFileSync(DOCKERFILE, 'utf8').replaceAll('\\\n', '').split('\n');
  const named = new Map<string, Image>();
  let stage: Image | undefined;
  for (const line of lines.filter((one) => !/^(#|$|ARG NODE_IMAGE=)/.test(one))) {
    const [instruction = '', ...words] = line.split(/ +/);
    if (instruction === 'FROM') {
      const name = words[2] ?? 'image';
      stage = baseImage(join(work, name), node);
      named.set(name, stage);
    } else if (stage === undefined) throw new Error(`${line} comes before FROM`);
    else if (instruction === 'COPY') copy(stage, words, named);
    else if (instruction === 'RUN') runIn(stage, words.join(' '), node);
    else configure(stage, instruction, words.join(' '));
  }
  if (stage === undefined) throw new Error(`${DOCKERFILE} has no stage`);
  return stage;
}

function baseImage(files: string, node: string): Image {
  for (const path of [...LAYERS, '/usr/local/bin']) mkdirSync(files + path, { recursive: true });
  symlinkSync(mountedNode(node).path, `${files}/usr/local/bin/node`);
  const variables = ['PATH=/usr/local/bin:/usr/bin'];
  return { files, variables, volumes: [], workdir: '/', user: '0:0', entrypoint: [] };
}

function configure(stage: Image, instruction: string, value: string): void {
  if (instruction === 'WORKDIR') stage.workdir = value;
  else if (instruction === 'ENV') stage.variables.push(value);
  else if (instruction === 'VOLUME') stage.volumes.push(value);
  else if (instruction === 'USER') stage.user = value;
  else if (instruction === 'ENTRYPOINT') stage.entrypoint = JSON.parse(value);
  else if (!['EXPOSE', 'CMD'].includes(instruction)) throw new Error(`unknown: ${instruction}`);
}

function copy(stage: Image, words: readonly string[], named: ReadonlyMap<string, Image>): void {
  const from = /^--from=(.*)/.exec(words[0] ?? '')?.[1];
  const target = words.at(-1) ?? '';
  const path = join(stage.files, target.startsWith('/') ? '' : stage.workdir, target);
  for (const source of words.slice(from === undefined ? 0 : 1, -1)) {
    if (from === undefined && !isInContext(source))
      throw new Error(`.dockerignore hides ${source}`);
    const original = from === undefined ? source : `${named.get(from)?.files}${source}`;
    const copied = target.endsWith('/') ? join(path, basename(source)) : path;
    cpSync(original, copied, { recursive: true, verbatimSymlinks: true });
  }
}

/** The file hides everything, and then lists the exceptions. */
function isInContext(name: string): boolean {
  const exceptions = readFileSync('.dockerignore', 'utf8').match(/(?<=^!).*/gm) ?? [];
  return exceptions.some((pattern) => new RegExp(`^${pattern.replace('*', '.*')}$`).test(name));
}

/** A step in a working directory needs this machine's way to the registry, so it runs outside a container. */
function runIn(stage: Image, command: string, node: string): void {
  const directory = join(stage.files, stage.workdir);
  if (stage.workdir !== '/') {
    if (!existsSync(join(dirname(node), 'npm'))) throw new Error(`there is no npm beside ${node}`);
    // Unlike the PATH of the tests, this one has no tools of the repository.
    const path = [dirname(node), '/usr/bin', '/bin'].join(delimiter);
    run('env', '-u', 'NODE_ENV', '-C', directory, `PATH=${path}`, 'sh', '-c', command);
    return;
  }
  const { user, variables } = stage;
  const mounts = mountsOf(stage, node, 'rw');
  const container = { root: `${stage.files}.root`, user, mounts, variables };
  run(...(inContainer(container, ['sh', '-c', command]) as [string, ...string[]]));
}
