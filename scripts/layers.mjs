// The layers of src/ and what each may import. `npm run check` runs this file, and test/house/layers.test.ts plants faults to see that it
// finds them.
import { readdirSync, readFileSync } from 'node:fs';
import { join, posix, relative } from 'node:path';
import { pathToFileURL } from 'node:url';

/** Lowest first. These reach time, randomness, network and disk only through the ports, and each may import all before it. */
const PORTABLE = ['base', 'raft', 'storage', 'state', 'cluster', 'api', 'sim'];
/** The adapters and the clients know nothing of the cluster, so that they work with any endpoint. */
const BELOW_CLUSTER = PORTABLE.slice(0, PORTABLE.indexOf('cluster'));
const SERVER = [...BELOW_CLUSTER, 'cluster', 'api', 'platform', 'tools'];

export const LAYERS = {
  ...Object.fromEntries(
    PORTABLE.map((name, i) => [name, { imports: PORTABLE.slice(0, i), isPortable: true }]),
  ),
  platform: { imports: BELOW_CLUSTER, isPortable: false },
  tools: { imports: [...BELOW_CLUSTER, 'platform'], isPortable: false },
  server: { imports: SERVER, isPortable: false },
  cli: { imports: [...SERVER, 'sim', 'server'], isPortable: false },
};

/** The code outside the layers: the library's entry and types, and the console. */
const OTHERS = {
  'index.ts': { imports: ['server', 'tools'], isPortable: false },
  'public-types.ts': { imports: [], isPortable: true },
  console: { imports: [...SERVER, 'server'], isPortable: false },
};
/** These layers are one module each. The others are folders of modules. */
const SINGLE = ['raft', 'sim', 'cli'];
/** A module is imported through one of these. The second has the part of it that runs in a browser. */
const ENTRIES = ['index.ts', 'portable.ts'];
/** Only `state/` may ask for the rules of old levels. All other code runs at the floor or above. */
const APPLY_RULES = 'src/state/rules';
const LINES_MAX = 600;

const IMPORT =
  /(?:^|[\s;])(?:import|export)\s[^'"`;]*?from\s*['"]([^'"]+)['"]|(?:^|[^.\w])import\s*\(\s*['"]([^'"]+)['"]|(?:^|[\s;])import\s+['"]([^'"]+)['"]/g;

/** The specifiers that a file imports, those of types included. */
function specifiersOf(text) {
  return [...text.matchAll(IMPORT)].map((match) => match[1] ?? match[2] ?? match[3]);
}

/** The files of the repository that a file imports. */
function targetsOf(path, text) {
  return specifiersOf(text).flatMap((specifier) =>
    specifier.startsWith('.') ? posix.join(posix.dirname(path), specifier) : [],
  );
}

function placeOf(path) {
  const [top, layer, name] = path.split('/');
  if (top !== 'src') return { layer: top, module: top };
  const isSingle = SINGLE.includes(layer) || layer in OTHERS;
  return { layer, module: isSingle ? `src/${layer}` : `src/${layer}/${name}` };
}

/** The faults of one file: `path` is relative to the repository, with `/`. */
export function faultsOf(path, text) {
  const { layer, module } = placeOf(path);
  const rules = LAYERS[layer] ?? OTHERS[layer];
  if (!rules) return [`${path}: there is no layer ${layer} in scripts/layers.mjs`];
  if (layer in LAYERS && module === path) return [`${path}: a layer has only modules`];
  const faults = specifiersOf(text)
    .filter((specifier) => rules.isPortable && !specifier.startsWith('.'))
    .map((specifier) => `${path}: imports ${specifier}, but ${layer} is portable`);
  for (const target of targetsOf(path, text)) {
    const other = placeOf(target);
    if (other.module === module || other.layer === 'public-types.ts') continue;
    if (other.layer !== layer && !rules.imports.includes(other.layer))
      faults.push(`${path}: ${layer} may not import ${other.layer}`);
    else if (other.module === APPLY_RULES && layer !== 'state')
      faults.push(`${path}: only state may import ${APPLY_RULES}`);
    else if (!ENTRIES.some((entry) => target === `${other.module}/${entry}`))
      faults.push(`${path}: imports ${target}, past the entry of ${other.module}`);
  }
  const lines = text.split('\n').length;
  if (lines > LINES_MAX && !text.slice(0, 400).includes('Length:'))
    faults.push(`${path}: ${lines} lines, and its head does not say why ("Length: …")`);
  return faults;
}

/**
 * A fault for each circle of imports among the files and folders of one folder. A folder counts with all that is in it, so that this
 * covers files, modules, and the folders within a module. `texts` has each file's text by its path.
 */
export function circlesOf(texts) {
  const graph = new Map();
  for (const [path, text] of texts) {
    for (const target of targetsOf(path, text)) {
      const [from, to] = siblingsOf(path, target);
      graph.getOrInsert(from, new Set()).add(to);
    }
  }
  return circlesIn(graph);
}

/** The entries of the innermost common folder that have these two files. */
function siblingsOf(...paths) {
  const [one, other] = paths.map((path) => path.split('/'));
  const depth = one.findIndex((name, i) => name !== other[i]) + 1 || one.length;
  return [one, other].map((names) => names.slice(0, depth).join('/'));
}

function circlesIn(graph) {
  const faults = [];
  const done = new Set();
  const way = [];
  const visit = (name) => {
    const at = way.indexOf(name);
    if (at >= 0) faults.push(`a circle of imports: ${[...way.slice(at), name].join(' → ')}`);
    if (at >= 0 || done.has(name)) return;
    way.push(name);
    for (const next of graph.get(name) ?? []) visit(next);
    way.pop();
    done.add(name);
  };
  for (const name of graph.keys()) visit(name);
  return faults;
}

export function check(root) {
  const files = ['src', 'console/src']
    .flatMap((folder) => readdirSync(join(root, folder), { recursive: true, withFileTypes: true }))
    .filter((entry) => entry.isFile() && /\.tsx?$/.test(entry.name))
    .map((entry) => relative(root, join(entry.parentPath, entry.name)).split('\\').join('/'));
  const texts = new Map(files.map((path) => [path, readFileSync(join(root, path), 'utf8')]));
  return [...files.flatMap((path) => faultsOf(path, texts.get(path))), ...circlesOf(texts)];
}

if (process.argv[1] && import.meta.url === pathToFileURL(process.argv[1]).href) {
  const faults = check(join(import.meta.dirname, '..'));
  for (const fault of faults) console.error(fault);
  process.exitCode = faults.length > 0 ? 1 : 0;
}
