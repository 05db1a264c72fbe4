import { dirname } from 'node:path';
import { isMembers, type Members, membersOf, objectsOf } from '../formats/index.ts';
import {
  type Definition,
  definitionOf,
  type Extra,
  PROVENANCE,
  type Provenance,
  REPORTED,
  type Target,
} from './definition.ts';
import { readDocuments } from './documents.ts';
import { Ignored } from './ignored.ts';
import { placeOfItems, typedItems } from './items.ts';
import { withLocation } from './mistake.ts';
import { expanded } from './nested-stacks.ts';
import { checkInput } from './reference.ts';
import { isService, templateOfService } from './service.ts';
import { isTemplate, type Template, tablesOfTemplate } from './template.ts';
import { isModel, SAMPLE_ITEMS, tablesOfModel } from './workbench.ts';

export interface DeclaredTable extends Definition, Provenance {
  /** Set if it comes from the option `template`. A local cluster changes only such a table if it exists. */
  readonly isOfTemplate?: boolean;
  /** Typed items, in the JSON of the API. */
  readonly items: readonly Members[];
  /** The file that has the items, if they come from one. */
  readonly itemsFile?: string | undefined;
}

type Parameters = Readonly<Record<string, string>>;

/** See `ClusterOptions`. */
export interface Declaration {
  readonly tables?: unknown;
  /** The file of `flotilla dev --template`, whose tables are added. */
  readonly template?: string | undefined;
  readonly parameters?: Parameters | undefined;
  readonly items?: unknown;
  /** The file of `flotilla dev --items`, from which they were read. */
  readonly itemsFile?: string | undefined;
  readonly region?: string | undefined;
  readonly regions?: readonly string[] | undefined;
  readonly account?: string | undefined;
  /** By default, these are the policies. */
  readonly extras?: readonly Extra[] | undefined;
  /** Whether the template may have no table. */
  readonly mayBeEmpty?: boolean;
}

interface Reading {
  readonly directory: string;
  readonly parameters: Parameters;
  /** Whether the parameters are meant for another file, so that this one need not have them. */
  readonly isSecond?: boolean;
  /** Gets the files that the first one includes. */
  readonly files: string[];
}

/** Its items are not typed yet. */
type Found = Omit<DeclaredTable, 'items'> & { readonly items: unknown };

/** The parameters with the region and the account of the cluster. The default region leaves a service its own. */
export function parametersOf({ parameters, region = 'local', account }: Declaration): Parameters {
  return {
    ...(region !== 'local' && { 'AWS::Region': region }),
    ...(account && { 'AWS::AccountId': account }),
    ...parameters,
  };
}

/** Reads what the user has declared. `notice` gets one line if there are settings that have no effect, and `ignored` collects them. */
export async function declareTables(
  declaration: Declaration,
  notice: (message: string) => void,
  ignored = new Ignored(),
): Promise<DeclaredTable[]> {
  const { tables = [], template, regions, extras = ['policy'], mayBeEmpty } = declaration;
  const target = { regions, extras, ignored };
  const parameters = parametersOf(declaration);
  const inputs = new Map<string, Found>();
  for (const source of new Set([template ?? tables, tables])) {
    const isFile = typeof source === 'string';
    const documents = isFile ? await documentsIn(source) : [source];
    const isSecond = template !== undefined && source !== template;
    const files = isFile ? [source] : [];
    const reading = { directory: isFile ? dirname(source) : '.', parameters, isSecond, files };
    try {
      const found = await tablesIn(documents, reading, target);
      for (const [i, table] of found.entries()) {
        const { [SAMPLE_ITEMS]: items, [PROVENANCE]: provenance, ...given } = table;
        const definition = definitionOf(given, target);
        if (!definition) throw new Error(`table ${i + 1} has no TableName`);
        const { name } = definition;
        if (inputs.has(name)) throw new Error(`there are two tables of the name ${name}`);
        const [isOfTemplate, itemsFile] = [source === template, items ? files[0] : undefined];
        inputs.set(name, {
          ...definition,
          ...(provenance as Provenance),
          isOfTemplate,
          items,
          itemsFile,
        });
      }
      const needsTable = isFile && !mayBeEmpty && source === (declaration.tables ?? template);
      if (needsTable && found.length === 0)
        throw new Error(['there is no table in it', ...ignored.list()].join('; ignored: '));
    } catch (error) {
      throw await withLocation(error, files);
    }
  }
  const parts = ignored.list();
  if (parts.length > 0) notice(`these settings are ignored: ${parts.join('; ')}`);
  return withItems(inputs, declaration);
}

/** Reads a file that has one template, or one service of Serverless Framework. */
export async function readTemplate(file: string, parameters: Parameters): Promise<Template> {
  const [document, ...others] = await documentsIn(file);
  try {
    const reading = { directory: dirname(file), parameters, files: [] };
    const template = await templateIn(membersOf(document), reading);
    if (template && others.length === 0) return template;
    throw new Error('expected one template of CloudFormation or SAM, or a serverless.yml');
  } catch (error) {
    throw await withLocation(error, [file]);
  }
}

async function documentsIn(file: string): Promise<unknown[]> {
  if (/\.[cm]?[jt]s$/.test(file)) {
    throw new Error(`${file} is a program: give the output of cdk synth or serverless print`);
  }
  const documents = await readDocuments(file);
  // With this schema, YAML has no numbers to warn of.
  if (documents.flat().map(membersOf).some(isModel))
    return readDocuments(file, 'failsafe', { warn() {} });
  return documents.some(isService) ? readDocuments(file, 'core') : documents;
}

async function templateIn(
  document: Members,
  { directory, parameters, isSecond }: Reading,
): Promise<Template | undefined> {
  if (!isTemplate(document) && !isService(document)) return undefined;
  const template = isTemplate(document)
    ? { body: document, parameters }
    : await templateOfService(document, directory, parameters);
  const own = Object.entries(template.parameters).filter(
    ([name]) =>
      !isSecond || name.startsWith('AWS::') || name in membersOf(template.body['Parameters']),
  );
  return expanded({ ...template, parameters: Object.fromEntries(own) }, directory);
}

async function tablesIn(document: unknown, reading: Reading, target: Target): Promise<Members[]> {
  if (Array.isArray(document)) {
    const tables: Members[] = [];
    for (const one of document) tables.push(...(await tablesIn(one, reading, target)));
    return tables;
  }
  if (!isMembers(document)) {
    throw new Error('expected the input of CreateTable, a list of them, or a template');
  }
  const template = 'TableName' in document ? undefined : await templateIn(document, reading);
  reading.files.push(...(template?.files ?? []));
  if (template) return tablesOfTemplate(template, target);
  if (isModel(document)) return tablesOfModel(document);
  // These are the outputs of DescribeTable and CreateTable.
  const described = document['Table'] ?? document['TableDescription'];
  if (isMembers(described)) return [described];
  if ('TableName' in document && !REPORTED.some((name) => name in document)) checkInput(document);
  return [document];
}

function withItems(
  inputs: ReadonlyMap<string, Found>,
  { items = {}, itemsFile: fileOfItems }: Declaration,
): DeclaredTable[] {
  if (!isMembers(items)) throw new TypeError('items must be an object with a list for each table');
  const lists = new Map(Object.entries(items));
  const unknown = [...lists.keys()].find((name) => !inputs.has(name));
  if (unknown !== undefined) {
    const known = [...inputs.keys()].join(', ') || 'none';
    throw new TypeError(
      `${placeOfItems(unknown, fileOfItems)} is for a table that is not in tables, which has ${known}`,
    );
  }
  return [...inputs].map(([name, found]) => {
    const keyNames = objectsOf(found.input['KeySchema']).map((key) => String(key['AttributeName']));
    // Without a key, CreateTable will say what is wrong.
    const list = keyNames.length > 0 ? (lists.get(name) ?? found.items ?? []) : [];
    const itemsFile = lists.has(name) ? fileOfItems : found.itemsFile;
    return { ...found, items: typedItems(list, keyNames, name, itemsFile), itemsFile };
  });
}
