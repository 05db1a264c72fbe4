import { existsSync, realpathSync } from 'node:fs';
import { basename, join, parse, resolve } from 'node:path';
import type { BuildOptions, Loader } from 'esbuild';
import { type Members, membersOf } from '../formats/index.ts';
import type { Intrinsics } from '../tables/index.ts';
import { type Deployment, inLayers, type Layer } from '../triggers/index.ts';
import { Properties } from './properties.ts';
import { interpreterFor } from './python.ts';

const JAVASCRIPT = ['.js', '.mjs', '.cjs'];
const TYPESCRIPT = ['.ts', '.mts', '.cts', '.tsx'];

/** The location of a Node.js or Python function's handler. */
export interface Code extends Deployment {
  /** `Runtime` and `Handler`, as the template has them. */
  readonly runtime: string;
  readonly handler: string;
  /** Set for Python. */
  readonly interpreter?: string;
  /** An absolute path. It has no extension if there is no such file yet. */
  readonly file: string;
  /** The content of that file, if the template has it. */
  readonly inline: string | undefined;
  /** The name of the export. */
  readonly name: string;
  /** Undefined: Node.js loads the files as they are. */
  readonly bundling: Pick<BuildOptions, 'external' | 'loader' | 'define' | 'tsconfig'> | undefined;
}

/** Returns the reason if the code cannot run here. Paths begin at the directory `base` of the template. */
export function codeOf(
  properties: Properties,
  metadata: Members,
  intrinsics: Intrinsics,
  base: string,
  layersOf: () => Layer[],
): Code | string {
  const runtime = properties.text('Runtime');
  if (!runtime || !/^(nodejs|python3)/.test(runtime)) return `it needs ${runtime ?? 'a container'}`;
  const isPython = runtime.startsWith('python');
  // The channel to a child process has a private format there.
  if (isPython && process.platform === 'win32') return 'Python handlers do not run on Windows';
  const handler = properties.text('Handler') ?? '';
  // In Python the last dot ends the name of the module, and in Node.js the first one after the last slash.
  const form = isPython ? /^(.+)\.([^./]+)$/ : /^((?:.*\/)?[^./]+)\.([^/]+)$/;
  const [, module, name] = form.exec(handler) ?? [];
  if (!module || !name) throw new Error(`Handler must be like app.handler, not "${handler}"`);
  const place = placeOf(
    properties.raw('CodeUri') ?? properties.raw('Code'),
    metadata,
    intrinsics,
    base,
    properties.text('InlineCode'),
  );
  if (typeof place === 'string') return place;
  const { directory, inline } = place;
  const common = { directory, inline, name, runtime, handler, layers: layersOf() };
  if (isPython) {
    const interpreter = interpreterFor(directory);
    const file = join(directory, `${module.replaceAll('.', '/')}.py`);
    return interpreter
      ? { ...common, file, interpreter, bundling: undefined }
      : 'there is no python3';
  }
  if (inline !== undefined)
    return { ...common, file: join(directory, `${module}.js`), bundling: {} };
  if (metadata['BuildMethod'] === 'esbuild') {
    const build = new Properties(intrinsics.members(metadata['BuildProperties']), intrinsics);
    return { ...common, ...bundled(directory, module, build) };
  }
  const { file, isJavaScript } = fileOf(directory, module, [...JAVASCRIPT, ...TYPESCRIPT]);
  // The `type` in the package.json of a CDK project does not hold for its bundles, but Node.js would find it there.
  const isBundle = String(metadata['aws:asset:is-bundled']) === 'true';
  return { ...common, file, bundling: isJavaScript && !isBundle ? undefined : {} };
}

/** Reads the resource of a layer. Throws if its content is not in a directory on this machine. */
export function layerOf(resource: Members, intrinsics: Intrinsics, base: string): Layer {
  const { ContentUri, Content } = membersOf(resource['Properties']);
  const metadata = membersOf(resource['Metadata']);
  const place = placeOf(ContentUri ?? Content, metadata, intrinsics, base);
  if (typeof place === 'string') throw new Error(place);
  // `sam build` moves the content into the folder of its language.
  const [language] = /^(nodejs|python)/.exec(String(metadata['BuildMethod'])) ?? [];
  const isMoved = language !== undefined && !existsSync(join(place.directory, language));
  return { directory: place.directory, mount: isMoved ? `/opt/${language}` : '/opt' };
}

/** The directories in which Lambda's runtime looks for packages, besides those of the language. */
export function searchPathOf({ runtime, interpreter, layers, directory }: Code): string[] {
  const folders = interpreter
    ? [`python/lib/${runtime}/site-packages`, 'python']
    : [`nodejs/node${/\d+/.exec(runtime)?.[0]}/node_modules`, 'nodejs/node_modules'];
  const ofLayers = folders.flatMap((folder) => inLayers(layers, `/opt/${folder}`));
  if (interpreter) return ofLayers;
  // The function's packages stand in for the runtime's AWS SDK, which a layer may need.
  return [...ofLayers, directory, ...(layers.length > 0 ? [join(directory, 'node_modules')] : [])];
}

function placeOf(
  given: unknown,
  metadata: Members,
  intrinsics: Intrinsics,
  base: string,
  inlineCode?: string,
): Pick<Code, 'directory' | 'inline'> | string {
  const source = sourceOf(given, metadata, intrinsics, inlineCode);
  if (!source) return 'its code is not on this machine';
  const directory = resolve(base, source.path);
  if (!existsSync(directory)) return `there is no ${directory}`;
  if (/\.zip$/i.test(directory)) return 'its code is in an archive';
  return { directory: realpathSync(directory), inline: source.inline };
}

function sourceOf(
  given: unknown,
  metadata: Members,
  intrinsics: Intrinsics,
  inlineCode: string | undefined,
): { path: string; inline?: string } | undefined {
  const asset = metadata['aws:asset:path'];
  if (typeof asset === 'string') return { path: asset };
  const inline = inlineCode ?? intrinsics.evaluate(intrinsics.members(given)['ZipFile']);
  if (typeof inline === 'string') return { path: '.', inline };
  if (Object.keys(membersOf(given)).some((name) => name.endsWith('Bucket'))) return undefined;
  const path = intrinsics.evaluate(given) ?? '.';
  return typeof path === 'string' && !path.startsWith('s3://') ? { path } : undefined;
}

/** SAM's handler names the output of an entry point, which has lost its folders. */
function bundled(directory: string, module: string, build: Properties) {
  const list = (name: string) => [build.value(name) ?? []].flat().map(String);
  const pairs = (name: string) =>
    Object.fromEntries(list(name).map((pair) => pair.split(/=(.*)/s, 2) as [string, string]));
  const entries = list('EntryPoints').filter((one) => parse(one).name === basename(module));
  const entry = entries.find((one) => one.includes(module)) ?? entries[0] ?? module;
  const tsconfig = build.text('Tsconfig');
  const stem = entry.replace(/\.[cm]?[jt]sx?$/, '');
  const extensions = stem === entry ? [...TYPESCRIPT, ...JAVASCRIPT] : [entry.slice(stem.length)];
  return {
    file: fileOf(directory, stem, extensions).file,
    bundling: {
      external: [...list('External'), ...list('Exclude')],
      loader: pairs('Loader') as Record<string, Loader>,
      define: pairs('Define'),
      ...(tsconfig !== undefined && { tsconfig }),
    },
  };
}

function fileOf(directory: string, module: string, extensions: readonly string[]) {
  const stem = join(directory, module);
  const extension = extensions.find((one) => existsSync(stem + one)) ?? '';
  return { file: stem + extension, isJavaScript: JAVASCRIPT.includes(extension) };
}
