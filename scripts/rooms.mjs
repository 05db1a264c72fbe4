// The rooms of src/ and what each may import: arrows point down only, and no files import each other in a circle.
// `npm run check` runs this file, and test/house/rooms.test.ts plants faults to see that it finds them.
import { readdirSync, readFileSync } from 'node:fs';
import { dirname, join, relative } from 'node:path';
import { pathToFileURL } from 'node:url';

/** A room may import the rooms named here, and whatever those may import. Type imports count. */
const DIRECTLY = {
  invariant: [],
  levels: [],
  collections: [],
  budgets: ['ports', 'invariant'],
  timers: [],
  ports: [],
  bytes: ['invariant'],
  raft: ['invariant'],
  item: ['bytes', 'levels'],
  engine: ['ports', 'bytes', 'budgets'],
  log: ['ports', 'bytes'],
  monitor: ['ports', 'bytes'],
  store: ['item', 'engine', 'collections'],
  controller: ['engine', 'item'],
  group: ['raft', 'log', 'engine', 'collections'],
  wire: ['ports', 'bytes', 'raft', 'item', 'collections'],
  node: ['group', 'controller', 'store', 'wire', 'monitor', 'budgets'],
  router: ['controller', 'store', 'item', 'monitor', 'budgets'],
  policy: ['item'],
  dynamodb: ['backup', 'item', 'policy'],
  backup: ['router'],
  jobs: ['backup'],
  service: ['jobs', 'node'],
  admission: ['dynamodb'],
  auth: ['dynamodb'],
  audit: ['ports'],
  doctor: ['service'],
  http: ['admission', 'audit', 'auth', 'doctor'],
  sim: ['http'],
  platform: ['ports', 'bytes'],
  cli: ['sim', 'library', 'transfer'],
  transfer: ['triggers', 'tables'],
  triggers: ['client', 'platform', 'public-types'],
  client: ['auth'],
  library: ['local-layout', 'tables', 'public-types'],
  tables: ['client', 'formats'],
  formats: ['platform', 'item'],
  server: ['http', 'object-store', 'formats'],
  'object-store': ['auth', 'platform'],
  // The files beside the rooms.
  'local-layout': ['server'],
  index: ['library', 'triggers'],
  'public-types': [],
};

/** Adapters may use Node.js; everything else reaches the world through the ports. */
const ADAPTERS = [
  'timers',
  'audit',
  'auth',
  'doctor',
  'platform',
  'http',
  'cli',
  'server',
  'library',
  'tables',
  'triggers',
  'client',
  'formats',
  'transfer',
  'object-store',
  'local-layout',
  'index',
];
const ADAPTER_FOLDERS = ['engine/lmdb'];

function reachable(room, seen = new Set()) {
  for (const below of DIRECTLY[room] ?? []) {
    if (seen.has(below)) continue;
    seen.add(below);
    reachable(below, seen);
  }
  return seen;
}

const IMPORT =
  /(?:^|[\s;])(?:import|export)\s[^'"`;]*?from\s*['"]([^'"]+)['"]|(?:^|[^.\w])import\s*\(\s*['"]([^'"]+)['"]|(?:^|[\s;])import\s+['"]([^'"]+)['"]/g;

/** The specifiers that a file imports, those of types included. */
function specifiersOf(text) {
  return [...text.matchAll(IMPORT)].map((match) => match[1] ?? match[2] ?? match[3]);
}

/** The path of an imported file of the project, relative to src/, with `/`. */
function targetOf(path, specifier) {
  return join(dirname(path), specifier).split('\\').join('/');
}

/** The faults of one file: `path` is relative to src/, with `/`. */
export function faultsOf(path, text) {
  const faults = [];
  const parts = path.split('/');
  const room = parts.length === 1 ? parts[0].replace(/\.ts$/, '') : parts[0];
  if (!(room in DIRECTLY)) return [`${path}: there is no room ${room} in scripts/rooms.mjs`];
  const allowed = reachable(room);
  const adapter =
    ADAPTERS.includes(room) || ADAPTER_FOLDERS.some((folder) => path.startsWith(`${folder}/`));
  for (const specifier of specifiersOf(text)) {
    if (!specifier.startsWith('.')) {
      if (!adapter)
        faults.push(`${path}: imports ${specifier}, but only adapters leave the project`);
      continue;
    }
    const target = targetOf(path, specifier);
    const targetRoom = target.includes('/') ? target.split('/')[0] : target.replace(/\.ts$/, '');
    if (targetRoom === room) continue;
    // Every adapter takes its timers from there, and no other code may.
    const isAllowed = targetRoom === 'timers' ? adapter : allowed.has(targetRoom);
    if (!isAllowed) faults.push(`${path}: ${room} may not import ${targetRoom}`);
    else if (
      !/^[^/]+\/index\.ts$/.test(target) &&
      !/^[^/]+\.ts$/.test(target) &&
      !target.startsWith('engine/lmdb/')
    ) {
      faults.push(`${path}: imports ${target}, past the entry file of ${targetRoom}`);
    }
  }
  const lines = text.split('\n').length;
  const head = text.slice(0, 400);
  if (lines > 600 && !head.includes('Length:')) {
    faults.push(`${path}: ${lines} lines, and its head does not say why ("Length: …")`);
  }
  return faults;
}

/**
 * A fault for each circle of imports that a walk through all files meets: none if there is none. `texts` has each file's text by its
 * path, relative to src/, with `/`.
 */
export function circlesOf(texts) {
  const faults = [];
  const done = new Set();
  const way = [];
  const visit = (path) => {
    const at = way.indexOf(path);
    if (at >= 0) faults.push(`a circle of imports: ${[...way.slice(at), path].join(' → ')}`);
    if (at >= 0 || done.has(path)) return;
    way.push(path);
    for (const specifier of specifiersOf(texts.get(path) ?? '')) {
      const target = specifier.startsWith('.') ? targetOf(path, specifier) : undefined;
      if (target) visit(target);
    }
    way.pop();
    done.add(path);
  };
  for (const path of texts.keys()) visit(path);
  return faults;
}

export function check(root) {
  const files = readdirSync(root, { recursive: true, withFileTypes: true })
    .filter((entry) => entry.isFile() && entry.name.endsWith('.ts'))
    .map((entry) => relative(root, join(entry.parentPath, entry.name)).split('\\').join('/'));
  const texts = new Map(files.map((path) => [path, readFileSync(join(root, path), 'utf8')]));
  return [...files.flatMap((path) => faultsOf(path, texts.get(path))), ...circlesOf(texts)];
}

if (process.argv[1] && import.meta.url === pathToFileURL(process.argv[1]).href) {
  const faults = check(join(import.meta.dirname, '..', 'src'));
  for (const fault of faults) console.error(fault);
  process.exitCode = faults.length > 0 ? 1 : 0;
}
