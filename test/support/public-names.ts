import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import {
  API,
  type Checker,
  type Symbol as Declared,
  SymbolFlags,
  type Type,
} from 'typescript/sync';

/**
 * Returns the names that the type declarations of a built package give to its users: the exports of each entry point, and the members of
 * those exports, including inherited and static ones.
 */
export function publicNames(tree: string): Set<string> {
  const manifest: { exports: Record<string, { types: string }> } = JSON.parse(
    readFileSync(join(tree, 'package.json'), 'utf8'),
  );
  const entries = Object.entries(manifest.exports).map(
    ([entry, { types }]) => [join('flotilla', entry), resolve(tree, types)] as const,
  );
  const cwd = mkdtempSync(join(tmpdir(), 'flotilla-names-'));
  const configuration = join(cwd, 'tsconfig.json');
  const compilerOptions = { module: 'nodenext', lib: ['es2023'], types: [], strict: true };
  writeFileSync(
    configuration,
    JSON.stringify({ compilerOptions, files: entries.map(([, file]) => file) }),
  );
  const api = new API({ cwd });
  try {
    const [project] = api.createSnapshot({ openProjects: [configuration] }).getProjects();
    const names = entries.flatMap(([entry, path]) => {
      const file = project?.program.getSourceFile(path);
      const module = file && project?.checker.getSymbolAtLocation(file);
      if (!project || !module) throw new Error(`${path} is no module`);
      const { checker } = project;
      return checker
        .getExportsOfModule(module)
        .flatMap((symbol) => namesOf(checker, symbol))
        .map((name) => `${entry}: ${name}`);
    });
    return new Set(names);
  } finally {
    api.close();
    rmSync(cwd, { recursive: true });
  }
}

function namesOf(checker: Checker, exported: Declared): string[] {
  const symbol = exported.flags & SymbolFlags.Alias ? checker.getAliasedSymbol(exported) : exported;
  const withMembers = (name: string, type: Type | undefined) => [
    name,
    ...membersOf(checker, type).map((member) => `${name}.${member}`),
  ];
  return [
    ...(symbol.flags & SymbolFlags.Value
      ? withMembers(`value ${exported.name}`, checker.getTypeOfSymbol(symbol))
      : []),
    ...(symbol.flags & SymbolFlags.Type
      ? withMembers(`type ${exported.name}`, checker.getDeclaredTypeOfSymbol(symbol))
      : []),
  ];
}

/** A union has the members of all its variants, and its strings count as names. */
function membersOf(checker: Checker, type: Type | undefined): string[] {
  if (type?.isUnionType()) return type.getTypes().flatMap((one) => membersOf(checker, one));
  if (type?.isStringLiteralType()) return [`'${type.value}'`];
  if (!type || !(type.isObjectType() || type.isIntersectionType()) || checker.isArrayLikeType(type))
    return [];
  // The compiler's names for private fields and for symbols contain ids, which differ between programs.
  return checker
    .getPropertiesOfType(type)
    .map(({ name }) => name)
    .filter((name) => !/[#@]/.test(name));
}
