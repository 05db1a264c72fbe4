import { dirname } from 'node:path';
import { isMembers, type Members, membersOf, objectsOf } from '../formats/index.ts';
import {
  type Definition,
  definitionOf,
  type Extra,
  PROVENANCE,
  type Provenance,
  REPORTED,
} from './definition.ts';
import { readDocuments } from './documents.ts';
import { Ignored } from './ignored.ts';
import { placeOfItems, typedItems } from './items.ts';
import { located } from './mistake.ts';
import { expanded } from './nested-stacks.ts';
import { isOfRecord } from './record.ts';
import { checkInput } from './reference.ts';
import type { DeclaredReplica } from './replica-definitions.ts';
import { isService, templateOfService } from './service.ts';
import { isTemplate, type Template, tablesOfTemplate } from './template.ts';
import { isModel, SAMPLE_ITEMS, tablesOfModel } from './workbench.ts';

export interface DeclaredTable extends Provenance {
  readonly name: string;
  /** The input of CreateTable. */
  readonly input: Members;
  /** The attribute that has the time at which an item expires. */
  readonly timeToLive?: string | undefined;
  /** The period of point-in-time recovery, if that is on. */
  readonly recoveryDays?: number;
  /** Set if it is a global table. */
  readonly replicas?: readonly DeclaredReplica[];
  /** Its replicas in the regions of other clusters. */
  readonly elsewhere?: readonly DeclaredReplica[];
  /** Set if it comes from the option `template`. A local cluster changes only such a table if it exists. */
  readonly isOfTemplate?: true;
  /** Typed items, in the JSON of the API. */
  readonly items: readonly Members[];
  /** The file that has the items, if they come from one. */
  readonly itemsFile?: string;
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

type Found = Definition & {
  readonly samples: unknown;
  readonly file: string | undefined;
  readonly provenance: Provenance | undefined;
};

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
  const {
    tables = [],
    template,
    items = {},
    regions,
    extras = ['policy'],
    mayBeEmpty,
  } = declaration;
  const parameters = parametersOf(declaration);
  const inputs = new Map<string, Found>();
  for (const source of new Set([template ?? tables, tables])) {
    const isFile = typeof source === 'string';
    const documents = isFile ? await documentsIn(source) : [source];
    const isSecond = template !== undefined && source !== template;
    const files = isFile ? [source] : [];
    const reading = { directory: isFile ? dirname(source) : '.', parameters, isSecond, files };
    try {
      const found = await tablesIn(documents, reading, ignored, regions, extras);
      for (const [
        i,
        { [SAMPLE_ITEMS]: samples, [PROVENANCE]: provenance, ...table },
      ] of found.entries()) {
        const definition = definitionOf(table, regions, extras);
        const name = definition.input['TableName'];
        if (typeof name !== 'string') throw new Error(`table ${i + 1} has no TableName`);
        if (inputs.has(name)) throw new Error(`there are two tables of the name ${name}`);
        const reserved = objectsOf(definition.input['Tags']).find(({ Key }) =>
          isOfRecord(String(Key)),
        );
        if (reserved) throw new Error(`the tag ${reserved['Key']} of ${name} is reserved`);
        inputs.set(name, {
          ...definition,
          samples,
          file: files[0],
          provenance: provenance as Provenance | undefined,
        });
        for (const setting of definition.ignored) ignored.add(setting, name);
      }
      if (
        isFile &&
        found.length === 0 &&
        !mayBeEmpty &&
        source === (declaration.tables ?? template)
      )
        throw new Error(['there is no table in it', ...ignored.list()].join('; ignored: '));
    } catch (error) {
      throw await located(error, files);
    }
  }
  const parts = ignored.list();
  if (parts.length > 0) notice(`these settings are ignored: ${parts.join('; ')}`);
  return withItems(inputs, items, declaration);
}

/** Reads a file that has one template, or one service of Serverless Framework. */
export async function readTemplate(file: string, parameters: Parameters): Promise<Template> {
  const [document, ...others] = await documentsIn(file);
  try {
    const template = await templateIn(membersOf(document), {
      directory: dirname(file),
      parameters,
      files: [],
    });
    if (template && others.length === 0) return template;
    throw new Error('expected one template of CloudFormation or SAM, or a serverless.yml');
  } catch (error) {
    throw await located(error, [file]);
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

async function tablesIn(
  document: unknown,
  reading: Reading,
  ignored: Ignored,
  regions: readonly string[] | undefined,
  extras: readonly Extra[],
): Promise<Members[]> {
  if (Array.isArray(document)) {
    const tables: Members[] = [];
    for (const one of document)
      tables.push(...(await tablesIn(one, reading, ignored, regions, extras)));
    return tables;
  }
  if (!isMembers(document)) {
    throw new Error('expected the input of CreateTable, a list of them, or a template');
  }
  const template = 'TableName' in document ? undefined : await templateIn(document, reading);
  reading.files.push(...(template?.files ?? []));
  if (template) return tablesOfTemplate(template, ignored, regions, extras);
  if (isModel(document)) return tablesOfModel(document);
  // These are the outputs of DescribeTable and CreateTable.
  const described = document['Table'] ?? document['TableDescription'];
  if (isMembers(described)) return [described];
  if ('TableName' in document && !REPORTED.some((name) => name in document)) checkInput(document);
  return [document];
}

function withItems(
  inputs: ReadonlyMap<string, Found>,
  items: unknown,
  { itemsFile: fileOfItems, template }: Declaration,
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
    const { input, timeToLive, recoveryDays, replicas, elsewhere, provenance, samples, file } =
      found;
    const keyNames = objectsOf(input['KeySchema']).map((key) => String(key['AttributeName']));
    // Without a key, CreateTable will say what is wrong.
    const list = keyNames.length > 0 ? (lists.get(name) ?? samples ?? []) : [];
    const itemsFile = lists.has(name) ? fileOfItems : samples ? file : undefined;
    return {
      name,
      input,
      timeToLive,
      ...(recoveryDays !== undefined && { recoveryDays }),
      ...(replicas.length > 0 && { replicas }),
      ...(elsewhere.length > 0 && { elsewhere }),
      ...provenance,
      ...(template !== undefined && file === template && { isOfTemplate: true as const }),
      items: typedItems(list, keyNames, name, itemsFile),
      ...(itemsFile !== undefined && { itemsFile }),
    };
  });
}
