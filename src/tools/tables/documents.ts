import type { CollectionTag, ScalarTag } from 'yaml';
import { UNDECODABLE } from '../../base/bytes/index.ts';
import { nearestTo } from '../../base/options/index.ts';
import { checkDecoded, checkJson, readUserFile } from '../../platform/system/index.ts';
import { exactJson } from '../formats/index.ts';
import { readAt } from './error-at.ts';
import { Expansion } from './expansion.ts';
import { booleanText, TABLE_TYPE, UNRESOLVED } from './intrinsics.ts';
import { keepDigits } from './yaml-numbers.ts';

/** The functions of CloudFormation that have a short tag, such as `!Sub` for `Fn::Sub`. */
const FUNCTIONS =
  'And Base64 Cidr Equals FindInMap GetAtt GetAZs If ImportValue Join Not Or Select Split Sub Transform';
const SHORT_TAGS: readonly (readonly [tag: string, name: string])[] = [
  ['!Ref', 'Ref'],
  ['!Condition', 'Condition'],
  ...FUNCTIONS.split(' ').map((name) => [`!${name}`, `Fn::${name}`] as const),
];

/** The sections of a template that decide its conditions. */
const DECIDING = ['Parameters', 'Mappings', 'Conditions'];

/** With `failsafe`, scalars stay text, or the name `007` would be read as 7. Serverless Framework reads numbers and Booleans. */
type Schema = 'failsafe' | 'core';

/** Gets one line, which names the place. */
type Warn = (message: string) => void;

/**
 * Reads a file of JSON, or the documents in a file of YAML. Rejects with one line that names the file. `ofItems` is given for a file that
 * has items: its numbers then keep all digits, and those that look like strings cause a warning.
 */
export async function readDocuments(
  file: string,
  schema: Schema = 'failsafe',
  ofItems?: { readonly warn: Warn },
): Promise<unknown[]> {
  const text = readUserFile(file);
  if (text.trim() === '') return [];
  const isJson = !/\.ya?ml$/i.test(file) && (/\.json$/i.test(file) || /^\s*[[{]/.test(text));
  if (!isJson) return readYaml(file, text, schema, ofItems?.warn);
  checkJson(file, text);
  return [readAt(file, () => (ofItems ? exactJson(text) : JSON.parse(text)))];
}

async function readYaml(
  file: string,
  text: string,
  schema: Schema,
  warn: Warn | undefined,
): Promise<unknown[]> {
  const {
    isAlias,
    isCollection,
    isMap,
    isNode,
    isPair,
    isScalar,
    LineCounter,
    parseAllDocuments,
    visit,
    YAMLMap,
  } = await import('yaml');
  const tags = SHORT_TAGS.flatMap(([tag, name]): (ScalarTag | CollectionTag)[] => {
    const resolve = (argument: unknown) => {
      const call = new YAMLMap();
      call.set(name, argument);
      return call;
    };
    return [
      { tag, resolve: (text: string) => ({ [name]: text }) },
      { tag, collection: 'seq', resolve },
      { tag, collection: 'map', resolve },
    ];
  });
  const lineCounter = new LineCounter();
  const options = { schema, lineCounter, merge: true, logLevel: 'error' } as const;
  const documents = parseAllDocuments(text, { ...options, customTags: ['null', ...tags] });
  const expansion = new Expansion();
  /** The characters and values that each anchor stands for. An anchor that contains its own alias has no end. */
  const anchors = new Map<string, readonly [number, number]>();
  const sizeOf = (node: unknown): readonly [number, number] => {
    if (isAlias(node)) expansion.add(...(anchors.get(node.source) ?? []));
    if (isAlias(node)) return anchors.get(node.source) ?? [0, 1];
    const anchor = isNode(node) ? node.anchor : undefined;
    if (anchor) anchors.set(anchor, [0, Number.POSITIVE_INFINITY]);
    const parts = isPair(node) ? [node.key, node.value] : isCollection(node) ? node.items : [];
    const own = [isScalar(node) ? (node.source?.length ?? 0) : 0, Number(!isPair(node))] as const;
    const size = parts.map(sizeOf).reduce((a, b) => [a[0] + b[0], a[1] + b[1]], own);
    if (anchor) anchors.set(anchor, size);
    return size;
  };
  const known = SHORT_TAGS.map(([tag]) => tag);
  const values = documents.map((document): unknown => {
    readAt(file, () => sizeOf(document.contents));
    try {
      // CloudFormation takes the last of two equal keys, and turns the Booleans of YAML 1.1 into "true" and "false".
      const isTemplate = schema === 'failsafe' && document.has('Resources');
      const error = document.errors.find(({ code }) => !isTemplate || code !== 'DUPLICATE_KEY');
      if (error) throw error;
      const resources = document.get('Resources');
      const pairs = isMap(resources) ? resources.items : [];
      const last = new Map(pairs.map(({ key, value }) => [String(key), value]));
      for (const { key, value } of pairs)
        if (
          isMap(value) &&
          TABLE_TYPE.test(String(value.get('Type'))) &&
          last.get(String(key)) !== value
        )
          throw new Error(
            `the table ${key} has the same id as a later resource, which would hide it`,
          );
      visit(isTemplate ? document : null, {
        Scalar(role, node, path) {
          const { type, tag, value: text } = node;
          if (role === 'key' || type !== 'PLAIN' || tag || typeof text !== 'string') return;
          // Elsewhere, a word such as `No` is more likely the name of an attribute.
          const decides = path.some((one) => isPair(one) && DECIDING.includes(String(one.key)));
          if (decides || /^(true|false)$/i.test(text)) node.value = booleanText(text);
        },
      });
      visit(warn ? document : null, {
        Scalar(role, node, path) {
          // YAML writes the elements of a set like the names in a map.
          const owner = path.at(-2);
          const isInSet = isMap(owner) && owner.tag === 'tag:yaml.org,2002:set';
          const warning = keepDigits(node, role === 'key' && !isInSet);
          if (warning === undefined) return;
          const { line, col } = lineCounter.linePos(node.range?.[0] ?? 0);
          warn?.(`${file}: line ${line}, column ${col}: ${warning}`);
        },
      });
      // The parser drops a tag that it does not know, so that `!Rf Stage` would be the text "Stage".
      visit(warn ? null : document, {
        Value(role, { tag, range, anchor }) {
          if (role === 'key' || !tag?.startsWith('!') || tag === '!' || known.includes(tag)) return;
          const { line } = lineCounter.linePos(range?.[0] ?? 0);
          const advice = nearestTo(tag, known)?.replace(/.*/, ': did you mean $&?') ?? '';
          const call = document.createNode({
            [UNRESOLVED]: `line ${line}: ${tag} is no function${advice}`,
          });
          return Object.assign(call, anchor && { anchor });
        },
      });
      return document.toJS({ maxAliasCount: -1 });
    } catch (error) {
      // The further lines quote the file.
      const [reason = ''] = (error as Error).message.split('\n');
      throw new Error(`${file} is not valid YAML: ${reason.replace(/:$/, '')}`);
    }
  });
  // A letter that was misread does no harm in a comment.
  if (JSON.stringify(values).includes(UNDECODABLE)) checkDecoded(file, text);
  return values.filter((value) => value !== null);
}
