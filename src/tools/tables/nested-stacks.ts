// A nested stack becomes a part of its parent, with `STACK-` before each of its names. Its parameters and outputs stay expressions, so that a
// reference across stacks is evaluated like any other: only where it is needed.
import { dirname, resolve } from 'node:path';
import { isMembers, type Members, mapMembers, membersOf } from '../formats/index.ts';
import { readDocuments } from './documents.ts';
import { Expansion } from './expansion.ts';
import { Intrinsics, memberOf, UNRESOLVED } from './intrinsics.ts';
import { withoutLoops } from './loops.ts';
import { Mistake, withLocation } from './mistake.ts';
import { checkResource, checkTemplate, unknown } from './reference.ts';
import type { Origin, Template } from './template.ts';

const STACK_TYPE = /^AWS::(CloudFormation::Stack|Serverless::Application)$/;
const SECTIONS = ['Parameters', 'Mappings', 'Conditions', 'Resources'];
const STACK_NAME = 'AWS::StackName';
/** Reading a file takes as long as expanding this many values. */
const VALUES_OF_FILE = 1_000;

/** Expands the loops and the local nested stacks of a template in `directory`. `parents` are the files that include it. */
export async function expanded(
  template: Template,
  directory: string,
  parents: readonly string[] = [],
  expansion = new Expansion(),
): Promise<Template> {
  const { body: written, parameters } = template;
  const body = {
    ...membersOf(withoutLoops(written, new Intrinsics(written, parameters, undefined, expansion))),
  };
  const add = (section: string, members: unknown) => {
    body[section] = { ...membersOf(body[section]), ...membersOf(members) };
  };
  const intrinsics = new Intrinsics(body, parameters, undefined, expansion);
  const origins = new Map<string, Origin>();
  const files = [...(template.files ?? [])];
  for (const [id, resource] of Object.entries(membersOf(body['Resources']))) {
    if (!memberOf(written['Resources'], id))
      origins.set(id, { directory, globals: body['Globals'] });
    const { Type, Properties, Metadata } = membersOf(resource);
    if (!STACK_TYPE.test(String(Type))) continue;
    checkResource(id, membersOf(resource));
    try {
      if (!intrinsics.exists(membersOf(resource))) continue;
      const { TemplateURL, Location, Parameters } = membersOf(Properties);
      const path = membersOf(Metadata)['aws:asset:path'] ?? TemplateURL ?? Location;
      if (typeof path !== 'string' || path.includes('://'))
        throw new Error('its template is not on this machine');
      const file = resolve(directory, path);
      const passed = intrinsics.members(Parameters);
      const child = await childIn(file, passed, intrinsics, parents);
      const known = Object.keys(membersOf(child.body['Parameters']));
      const stranger = Object.keys(passed).find((name) => !known.includes(name));
      if (stranger !== undefined)
        throw unknown(stranger, known, [id, 'Parameters', stranger], `parameter of ${path}`);
      files.push(file, ...(child.files ?? []));
      const scoped = (value: unknown) => withPrefix(value, `${id}-`);
      for (const section of SECTIONS) {
        for (const [name, value] of Object.entries(membersOf(child.body[section]))) {
          const own = membersOf(scoped(value));
          const isPassed = section === 'Parameters' && name in passed;
          add(section, { [`${id}-${name}`]: isPassed ? { ...own, Passed: passed[name] } : own });
        }
      }
      const ofChild = { directory: dirname(file), globals: child.body['Globals'] };
      for (const name of Object.keys(membersOf(child.body['Resources']))) {
        const origin = child.origins?.get(name) ?? ofChild;
        origins.set(`${id}-${name}`, { ...origin, globals: scoped(origin.globals) });
      }
      const Default = { 'Fn::Join': ['-', [{ Ref: STACK_NAME }, id]] };
      add('Parameters', { [`${id}-${STACK_NAME}`]: { Default } });
      add('Resources', { [id]: { Outputs: scoped(child.body['Outputs']) } });
    } catch (error) {
      expansion.add();
      if (error instanceof Mistake) throw error;
      add('Resources', { [id]: { Type, [UNRESOLVED]: (error as Error).message } });
    }
  }
  return { ...template, body, origins, files };
}

/** The child's own loops and stacks may depend on the values that it is passed. */
async function childIn(
  file: string,
  passed: Members,
  parent: Intrinsics,
  parents: readonly string[],
): Promise<Template> {
  if (parents.includes(file)) throw new Error(`${file} includes itself`);
  const body = membersOf((await readDocuments(file))[0]);
  parent.expansion.add(JSON.stringify(body).length, VALUES_OF_FILE);
  if (!isMembers(body['Resources'])) throw new Error(`${file} has no Resources`);
  const Parameters = mapMembers(membersOf(body['Parameters']), (parameter, name) => {
    try {
      return { ...membersOf(parameter), Passed: parent.evaluate(passed[name]) };
    } catch (error) {
      return { ...membersOf(parameter), Passed: { [UNRESOLVED]: (error as Error).message } };
    }
  });
  const parameters = Object.fromEntries(
    ['AWS::Region', 'AWS::AccountId'].map((Ref) => [Ref, String(parent.evaluate({ Ref }))]),
  );
  const template = { body: { ...body, Parameters }, parameters };
  const child = await expanded(template, dirname(file), [...parents, file], parent.expansion);
  try {
    const intrinsics = new Intrinsics(child.body, parameters, undefined, parent.expansion);
    checkTemplate(child.body, intrinsics, false);
  } catch (error) {
    throw new Mistake([], (await withLocation(error, [file])).message);
  }
  return child;
}

/** Puts the prefix before each name of a parameter, mapping, condition or resource that the value refers to. */
function withPrefix(value: unknown, prefix: string): unknown {
  const inner = (one: unknown) => withPrefix(one, prefix);
  const renamed = (name: unknown) => {
    if (typeof name !== 'string') return { 'Fn::Join': ['', [prefix, inner(name)]] };
    return name.startsWith('AWS::') && name !== STACK_NAME ? name : prefix + name;
  };
  if (Array.isArray(value)) return value.map(inner);
  if (!isMembers(value)) return value;
  return mapMembers(value, (argument, key) => {
    const [first, ...others] = [argument].flat();
    if (key === 'Ref' || (key === 'Condition' && typeof first === 'string')) return renamed(first);
    if (/^Fn::(GetAtt|If|FindInMap)$/.test(key)) return [renamed(first), ...others.map(inner)];
    if (key !== 'Fn::Sub' || typeof first !== 'string') return inner(argument);
    const text = first.replaceAll(/\$\{([^!}][^}]*)\}/g, (whole, name: string) =>
      name in membersOf(others[0]) ? whole : `\${${renamed(name.trim())}}`,
    );
    return [text, ...others.map(inner)];
  });
}
