import { parseAst } from 'vite';

/**
 * Moves the code of a bundled chunk into a function, whose parameters are the imports. esbuild turns each `const` of a module into a
 * `var`, and V8 assumes that a module's variables and functions may change, so that optimised code loads and checks them at each use. In
 * a function, it folds those that are never assigned.
 *
 * Exports are no longer live bindings, so no module may assign to one (test/house/dist.test.ts).
 */
export function inFunctionScope(code) {
  const { body } = parseAst(code);
  const imports = body.filter(({ type }) => type === 'ImportDeclaration');
  const exports = body.filter(({ type }) => type === 'ExportNamedDeclaration');
  const rest = body.filter((node) => !imports.includes(node) && !exports.includes(node));
  const textOf = (nodes) => nodes.map(({ start, end }) => code.slice(start, end)).join('\n');
  const namesOf = (nodes) => [
    ...new Set(nodes.flatMap(({ specifiers }) => specifiers.map(({ local }) => local.name))),
  ];
  const imported = namesOf(imports);
  const exported = namesOf(exports).filter((name) => !imported.includes(name));
  return `${textOf(imports)}
const { ${exported} } = (function (${imported}) {
${textOf(rest)}
return { ${exported} };
})(${imported});
${textOf(exports)}
`;
}
