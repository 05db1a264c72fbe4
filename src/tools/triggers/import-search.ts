// Where `import` finds modules in Lambda.
import { existsSync } from 'node:fs';
import type { ResolveFnOutput, ResolveHookContext } from 'node:module';
import { delimiter } from 'node:path';
import { fileURLToPath, pathToFileURL } from 'node:url';
import { type Deployment, inLayers, isLooseCommonJs } from './deployment.ts';

type Lookup = readonly [specifier: string, context: ResolveHookContext];

/** The lookups to try, in their order. Unlike Node.js, Lambda also searches NODE_PATH for the packages of an ES module. */
export function lookupsOf(
  { layers }: Deployment,
  specifier: string,
  context: ResolveHookContext,
): Lookup[] {
  const inLayer = inLayers(layers, specifier).find(existsSync);
  if (inLayer) return [[pathToFileURL(inLayer).href, context]];
  const folders = /^[./#]/.test(specifier)
    ? []
    : (process.env['NODE_PATH']?.split(delimiter) ?? []);
  const parents = [context.parentURL, ...folders.map((one) => pathToFileURL(one).href)];
  return parents.map((parentURL) => [specifier, { ...context, parentURL }]);
}

export function withFormat(deployment: Deployment, found: ResolveFnOutput): ResolveFnOutput {
  const isLoose =
    found.url.startsWith('file:') && isLooseCommonJs(deployment, fileURLToPath(found.url));
  return isLoose ? { ...found, format: 'commonjs' } : found;
}
