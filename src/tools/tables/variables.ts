import { existsSync } from 'node:fs';
import { resolve } from 'node:path';
import { readUserFile } from '../../platform/system/index.ts';
import { isMembers, type Members } from '../formats/index.ts';
import { readDocuments } from './documents.ts';
import { Expansion } from './expansion.ts';
import { memberOf, UNRESOLVED } from './intrinsics.ts';

/** A variable begins with the name of its source. `${AWS::Region}` and `${Table.Arn}` are CloudFormation's. */
const START = /(\\?)\$\{(?=\s*[a-z][a-zA-Z0-9]*[(:])/g;
const SOURCE = /^([a-z][a-zA-Z0-9]*)(?=[(:])(?:\((.*)\))?(?::(.*))?$/s;
const DOCUMENT = /\.(ya?ml|json)$/i;
/** Resolving a variable takes as long as expanding this many values. */
const VALUES_OF_VARIABLE = 20;
const BOOLEANS: Members = { true: true, 1: true, false: false, 0: false };

/** The texts that are being resolved. One that comes again depends on itself. */
type Trail = readonly string[];

/** Resolves the variables in the configuration of a service of Serverless Framework, as far as that is possible without AWS. */
export class Variables {
  /** The names of the given values that the configuration has asked for. */
  readonly asked = new Set<string>();
  readonly #root: Members;
  readonly #directory: string;
  readonly #given: Members;
  readonly #environment: Members;
  readonly #files = new Map<string, Promise<unknown>>();
  readonly #expansion = new Expansion();

  /** `given` has the options and parameters by their names, and the values of other sources under names such as `ssm:/path`. */
  constructor(root: Members, directory: string, given: Members, environment: Members) {
    this.#root = root;
    this.#directory = directory;
    this.#given = given;
    this.#environment = environment;
  }

  /** The files of YAML and JSON that variables have read. */
  get files(): string[] {
    return [...this.#files.keys()].filter((file) => DOCUMENT.test(file) && existsSync(file));
  }

  /** Rejects only if the result is too large. A text that cannot be resolved becomes a call of {@link UNRESOLVED}, which is an error only where it is used. */
  async resolved(value: unknown, trail: Trail = []): Promise<unknown> {
    this.#expansion.add(0, 3);
    if (Array.isArray(value)) return Promise.all(value.map((one) => this.resolved(one, trail)));
    if (isMembers(value)) {
      const entries = Object.entries(value).map(async ([name, one]) => [
        name,
        await this.resolved(one, trail),
      ]);
      return Object.fromEntries(await Promise.all(entries));
    }
    if (typeof value !== 'string') return value;
    try {
      const inner = longer(trail, value);
      const found = await this.#expand(value, []);
      return typeof found === 'string' ? found : await this.resolved(found, inner);
    } catch (error) {
      this.#expansion.add();
      return { [UNRESOLVED]: (error as Error).message };
    }
  }

  /** If the text is one variable, the result may be an object, whose members are not resolved: they may refer to each other. */
  async #expand(text: unknown, outer: Trail): Promise<unknown> {
    if (typeof text !== 'string') return text;
    this.#expansion.add(text.length, 0);
    let [result, at] = ['', 0];
    for (const { index, 0: opening, 1: isEscaped } of text.matchAll(START)) {
      if (index < at) continue;
      result += text.slice(at, index) + (isEscaped ? '${' : '');
      at = index + opening.length;
      if (isEscaped) continue;
      const { sources, end } = sourcesAt(text, at);
      const variable = text.slice(index, end);
      this.#expansion.add(0, VALUES_OF_VARIABLE);
      const value = await this.#first(sources, variable, longer(outer, text));
      if (variable === text) return value;
      if (typeof value === 'object') throw new Error(`${variable} is no text`);
      this.#expansion.add(String(value).length, 0);
      [result, at] = [result + String(value), end];
    }
    return result + text.slice(at);
  }

  async #first(sources: readonly string[], variable: string, trail: Trail): Promise<unknown> {
    for (const source of sources) this.asked.add(source.replace(/^(opt|param):/, ''));
    for (const source of sources) {
      if (source === 'null') return null;
      const value = await this.#valueOf(source, trail);
      if (value !== undefined && value !== null) return value;
    }
    const [source = ''] = sources;
    const [, type, , address = ''] = SOURCE.exec(source) ?? [];
    const name = `${type}:${await this.#resolveText(address, trail)}`.replace(/^(opt|param):/, '');
    const hint = /^(\$|(self|env|file|sls|strToBool)\b)/.test(source)
      ? ''
      : `: give ${name} in the parameters`;
    throw new Error(`${variable} has no value${hint}`);
  }

  async #resolveText(text: string, trail: Trail): Promise<string> {
    return String(await this.#expand(text.trim().replace(/^(['"])(.*)\1$/s, '$2'), trail));
  }

  async #valueOf(source: string, trail: Trail): Promise<unknown> {
    const resolveText = (text: string) => this.#resolveText(text, trail);
    if (/^['"]/.test(source)) return resolveText(source);
    if (/^(true|false|-?\d+(\.\d+)?)$/.test(source)) return JSON.parse(source);
    if (source.startsWith('${')) return this.#expand(source, trail);
    const [, type, rawArgument = '', rawAddress = ''] = SOURCE.exec(source) ?? [];
    if (type === undefined) throw new Error(`the default ${source} needs quotes`);
    const [argument, address] = [await resolveText(rawArgument), await resolveText(rawAddress)];
    const path = address === '' ? [] : address.split('.');
    const own = (...names: string[]) => this.#walk(this.#root, names, trail);
    const setting = async (name: string, otherwise: string) =>
      String(this.#take(name) ?? (await own('provider', name)) ?? otherwise);
    const stage = () => setting('stage', 'dev');
    const region = () => setting('region', 'us-east-1');
    if (type === 'self') {
      const found = await own(...path);
      if (address === 'provider.stage') return found ?? stage();
      return address === 'provider.region' ? (found ?? region()) : found;
    }
    if (type === 'file') return this.#walk(await this.#file(argument), path, trail);
    if (type === 'env') return memberOf(this.#environment, address);
    if (type === 'opt') return this.#take(address);
    if (type === 'strToBool') return memberOf(BOOLEANS, argument.toLowerCase());
    if (type === 'param') {
      const of = async (name: string) =>
        (await own('stages', name, 'params', address)) ?? own('params', name, address);
      return this.#take(address) ?? (await of(await stage())) ?? of('default');
    }
    const name = `${type}:${address}`;
    if (name === 'sls:stage') return stage();
    if (name === 'aws:region') return this.#take('AWS::Region') ?? region();
    if (name === 'aws:accountId') return this.#take('AWS::AccountId') ?? '000000000000';
    return this.#take(name);
  }

  #take(name: string): unknown {
    this.asked.add(name);
    return memberOf(this.#given, name);
  }

  async #walk(from: unknown, path: readonly string[], trail: Trail): Promise<unknown> {
    let value = await this.#expand(from, trail);
    for (const name of path) {
      const member = Array.isArray(value) ? value[Number(name)] : memberOf(value, name);
      value = await this.#expand(member, trail);
    }
    return value;
  }

  #file(name: string): Promise<unknown> {
    return this.#files.getOrInsertComputed(resolve(this.#directory, name), contentOf);
  }
}

async function contentOf(file: string): Promise<unknown> {
  if (!existsSync(file)) return undefined;
  // It might ask AWS for secrets.
  if (/\.[cm]?[jt]s$/.test(file)) throw new Error(`${file} is a program, which is not run`);
  if (!DOCUMENT.test(file)) return readUserFile(file);
  return (await readDocuments(file, 'core'))[0];
}

function longer(trail: Trail, text: string): Trail {
  if (trail.includes(text)) throw new Error(`${text} depends on itself`);
  return [...trail, text];
}

/** Splits a variable, from behind its opening brace, at its commas. `end` is the index behind its closing brace. */
function sourcesAt(text: string, start: number): { sources: string[]; end: number } {
  const sources: string[] = [];
  let [from, depth] = [start, 0];
  const tokens = /(?<=[,(:]\s*)(?:'[^']*'|"[^"]*")|[{}(),]/g;
  tokens.lastIndex = start;
  for (const { 0: token, index } of text.matchAll(tokens)) {
    if (token === '{' || token === '(') depth++;
    else if (depth > 0) depth -= Number(token === '}' || token === ')');
    else if (token === ',' || token === '}') {
      sources.push(text.slice(from, index).trim());
      from = index + 1;
      if (token === '}') return { sources, end: from };
    }
  }
  throw new Error(`a variable in ${text} has no closing brace`);
}
