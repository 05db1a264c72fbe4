// Changes how the process of a handler loads modules.
import { readFileSync } from 'node:fs';
import Module, { registerHooks } from 'node:module';
import { type Deployment, inLayers, isLooseCommonJs } from './deployment.ts';
import { lookupsOf, withFormat } from './import-search.ts';

interface Loading {
  readonly exports: unknown;
  _compile: (this: Loading, source: string, file: string, ...more: unknown[]) => unknown;
}

const loader = Module as unknown as {
  readonly prototype: Loading;
  readonly _extensions: { '.js': (module: Loading, file: string) => unknown };
  _resolveFilename: (request: string, ...more: unknown[]) => string;
};

/** Lets modules be found in layers, and ignores a package.json above the function's code. */
export function searchAsInLambda(deployment: Deployment): void {
  hookImports(deployment);
  const [load, resolve] = [loader._extensions['.js'], loader._resolveFilename.bind(loader)];
  loader._extensions['.js'] = (module, file) =>
    isLooseCommonJs(deployment, file)
      ? module._compile(readFileSync(file, 'utf8'), file)
      : load(module, file);
  loader._resolveFilename = (request, ...more) => {
    for (const path of inLayers(deployment.layers, request)) {
      try {
        return resolve(path, ...more);
      } catch {
        // The next layer may have it.
      }
    }
    return resolve(request, ...more);
  };
}

function hookImports(deployment: Deployment): void {
  registerHooks({
    resolve(specifier, context, next) {
      // These hooks also get each `require`, whose search is changed above.
      if (![...context.conditions].includes('import')) return next(specifier, context);
      let firstError: unknown;
      for (const lookup of lookupsOf(deployment, specifier, context)) {
        try {
          return withFormat(deployment, next(...lookup));
        } catch (error) {
          firstError ??= error;
        }
      }
      throw firstError;
    },
  });
}

/** Calls `before` and `after` around the first run of each CommonJS module, whether it is required or imported. */
export function observeModules(
  before: (file: string, source: string) => void,
  after: (file: string, exports: unknown) => void,
): void {
  const compile = loader.prototype._compile;
  loader.prototype._compile = function (source, file, ...more) {
    before(file, source);
    const result = compile.call(this, source, file, ...more);
    after(file, this.exports);
    return result;
  };
}
