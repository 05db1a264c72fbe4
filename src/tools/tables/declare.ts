import { isMembers, type Members, objectsOf } from '../formats/index.ts';
import { type Definition, definitionOf } from './definition.ts';
import { readDocuments } from './documents.ts';
import { errorAt } from './error-at.ts';
import { typedItems } from './items.ts';
import { type Ignore, isTemplate, tablesOfTemplate } from './template.ts';

export interface DeclaredTable {
  readonly name: string;
  /** The input of CreateTable. */
  readonly input: Members;
  /** The attribute that has the time at which an item expires. */
  readonly timeToLive: string | undefined;
  /** Typed items, in the JSON of the API. */
  readonly items: readonly Members[];
}

/** See `ClusterOptions`. */
interface Declaration {
  readonly tables?: unknown;
  readonly parameters?: Readonly<Record<string, string>> | undefined;
  readonly items?: unknown;
}

/** Reads what the user has declared. `notice` gets one line if there are settings that have no effect. */
export async function declareTables(
  { tables = [], parameters = {}, items = {} }: Declaration,
  notice: (message: string) => void,
): Promise<DeclaredTable[]> {
  const ignored = new Map<string, string[]>();
  const ignore: Ignore = (what, owner) => ignored.set(what, [...(ignored.get(what) ?? []), owner]);
  const isFile = typeof tables === 'string';
  const documents = isFile ? await readDocuments(tables) : [tables];
  const inputs = new Map<string, Definition>();
  try {
    for (const table of documents.flatMap((one) => tablesIn(one, parameters, ignore))) {
      const definition = definitionOf(table);
      const name = definition.input['TableName'];
      if (typeof name !== 'string') throw new Error(`table ${inputs.size + 1} has no TableName`);
      if (inputs.has(name)) throw new Error(`there are two tables of the name ${name}`);
      inputs.set(name, definition);
      for (const setting of definition.ignored) ignore(setting, name);
    }
    if (isFile && inputs.size === 0) throw new Error('there is no table in it');
  } catch (error) {
    throw errorAt(isFile ? tables : 'tables', error);
  }
  if (ignored.size > 0) {
    const parts = [...ignored].map(([what, owners]) => `${what} (${owners.join(', ')})`);
    notice(`these settings are ignored: ${parts.join('; ')}`);
  }
  return withItems(inputs, items);
}

function tablesIn(
  document: unknown,
  parameters: Readonly<Record<string, string>>,
  ignore: Ignore,
): Members[] {
  if (Array.isArray(document)) return document.flatMap((one) => tablesIn(one, parameters, ignore));
  if (!isMembers(document)) {
    throw new Error('expected the input of CreateTable, a list of them, or a template');
  }
  if (isTemplate(document)) return tablesOfTemplate(document, parameters, ignore);
  // These are the outputs of DescribeTable and CreateTable.
  const described = document['Table'] ?? document['TableDescription'];
  return [isMembers(described) ? described : document];
}

function withItems(inputs: ReadonlyMap<string, Definition>, items: unknown): DeclaredTable[] {
  if (!isMembers(items)) throw new TypeError('items must be an object with a list for each table');
  const lists = new Map(Object.entries(items));
  const unknown = [...lists.keys()].find((name) => !inputs.has(name));
  if (unknown !== undefined) {
    const known = [...inputs.keys()].join(', ') || 'none';
    throw new TypeError(
      `items.${unknown} is for a table that is not in tables, which has ${known}`,
    );
  }
  return [...inputs].map(([name, { input, timeToLive }]) => {
    const keyNames = objectsOf(input['KeySchema']).map((key) => String(key['AttributeName']));
    // Without a key, CreateTable will say what is wrong.
    const list = keyNames.length > 0 ? (lists.get(name) ?? []) : [];
    return { name, input, timeToLive, items: typedItems(list, keyNames, `items.${name}`) };
  });
}
