import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { parseEnv } from 'node:util';
import { readUserFile } from '../../platform/system/index.ts';
import { isMembers, type Members, mapMembers, membersOf } from '../formats/index.ts';
import { errorAt } from './error-at.ts';
import { Expansion } from './expansion.ts';
import { isCall, memberOf, UNRESOLVED } from './intrinsics.ts';
import type { Template } from './template.ts';
import { Variables } from './variables.ts';

/** Whether this is the configuration of a service of Serverless Framework, as in a `serverless.yml`. */
export function isService(document: unknown): boolean {
  return isMembers(document) && ('service' in document || 'provider' in document);
}

/** The template in the `resources` of a service. Its files are in `directory`. */
export async function templateOfService(
  document: Members,
  directory: string,
  given: Readonly<Record<string, string>>,
): Promise<Template> {
  const environment = await environmentOf(document, directory, given);
  const variables = new Variables(document, directory, given, environment);
  const service = membersOf(await variables.resolved(document));
  const [stage, region] = await Promise.all(
    ['sls:stage', 'aws:region'].map((name) => variables.resolved(`\${${name}}`)),
  );
  const body = membersOf(asText(sectionOf(service, 'resources')));
  const resources = deepMerge(sectionOf(body, 'Resources'), body['extensions'] ?? {});
  const name = membersOf(service['service'])['name'] ?? service['service'];
  const prefix = [name, stage].filter((part) => typeof part === 'string').join('-');
  const { stackName } = membersOf(service['provider']);
  const parts = stackName ? [stackName] : [name, stage];
  const isOfTemplate = (one: string) =>
    !variables.asked.has(one) || Object.hasOwn(membersOf(body['Parameters']), one);
  return {
    body: { ...body, Resources: resources },
    parameters: {
      'AWS::StackName': typeof stackName === 'string' ? stackName : prefix,
      ...(typeof region === 'string' && { 'AWS::Region': region }),
      ...Object.fromEntries(
        Object.entries(given).filter(([one]) => one.startsWith('AWS::') || isOfTemplate(one)),
      ),
    },
    service: { configuration: service, prefix },
    stack: parts.every((part) => typeof part === 'string') ? parts.join('-') : undefined,
    files: variables.files,
  };
}

/** A section of a service may be a list of parts, usually one from each file. */
export function sectionOf(owner: Members, name: string): Members {
  const parts = [owner[name]].flat().map((part) => {
    const reason = membersOf(part)[UNRESOLVED];
    if (reason !== undefined) throw errorAt(name, new Error(String(reason)));
    return membersOf(part);
  });
  return membersOf(parts.reduce(deepMerge, {}));
}

/** Merges objects at all depths. Anything else, and the call of an intrinsic function, is replaced. */
export function deepMerge(base: unknown, over: unknown): unknown {
  if (!isMembers(base) || !isMembers(over) || isCall(base) || isCall(over)) return over;
  return { ...base, ...mapMembers(over, (value, name) => deepMerge(base[name], value)) };
}

/** CloudFormation takes every scalar as text, such as the value of a tag. */
function asText(value: unknown): unknown {
  if (Array.isArray(value)) return value.map(asText);
  if (isMembers(value)) return mapMembers(value, asText);
  return typeof value === 'number' || typeof value === 'boolean' ? String(value) : value;
}

/** Up to version 3, the framework reads one `.env` file, and only if it is asked to. Later versions read both. */
async function environmentOf(
  document: Members,
  directory: string,
  given: Members,
): Promise<Members> {
  const { useDotenv, frameworkVersion } = document;
  const isOld = /^\D*[123]\b/.test(String(frameworkVersion));
  if (!(useDotenv ?? !isOld)) return { ...process.env };
  const read = (...names: readonly string[]) => {
    const files = names.map((one) => join(directory, one)).filter(existsSync);
    const contents = files.slice(isOld ? -1 : 0).map((file) => parseEnv(readUserFile(file)));
    return { ...expandedDotenv(Object.assign({}, ...contents)), ...process.env };
  };
  const stage = await new Variables(document, directory, given, read('.env')).resolved(
    `\${sls:stage}`,
  );
  return read('.env', `.env.${typeof stage === 'string' ? stage : 'dev'}`);
}

/** Replaces `$A`, `${A}` and `${A:-default}`, as dotenv-expand does for the framework. A backslash escapes the dollar. */
function expandedDotenv(written: Members): Members {
  const pattern = /\\\$|\$([A-Za-z_]\w*)|\$\{(\w+)(?::?-((?:[^{}]|\{[^{}]*\})*))?\}/g;
  const expansion = new Expansion();
  const expand = (text: unknown, trail: readonly string[]): string =>
    String(text ?? '').replace(
      pattern,
      (all, bare?: string, braced?: string, otherwise?: string) => {
        const name = bare ?? braced;
        if (name === undefined) return '$';
        // A dollar before an unknown name is more likely part of a password.
        if (bare && (process.env[name] ?? memberOf(written, name)) === undefined) return all;
        const own = trail.includes(name) ? '' : memberOf(written, name);
        expansion.add(String(own).length, 2);
        return (process.env[name] ?? expand(own, [...trail, name])) || expand(otherwise, trail);
      },
    );
  return mapMembers(written, (text, name) => expand(text, [name]));
}
