import { quotedExcerpt, utf8, utf8Into } from '../../base/bytes/index.ts';
import { ExactNumber, JsonParser, SyntaxFault } from '../../base/json/index.ts';
import {
  ItemView,
  MAX_ITEM_BYTES,
  PACKED_JSON_BYTES_MAX,
  packInput,
} from '../../state/item/index.ts';
import { IonParser } from './ion-parser.ts';
import { checkedRow, foldedName, rowOf } from './keys.ts';
import { isMembers, type Members, mapMembers, membersOf } from './members.ts';
import type { ReadOptions } from './options.ts';
import { inTypedJson } from './other-exports.ts';
import { attributesOf, inJson, isTypedValue } from './plain.ts';
import { FormatError, type Row } from './rows.ts';
import { INCOMPLETE, type TextWindow } from './text-window.ts';

const EXPORTED_HEAD = '{"Item":';
/** A batch of rows ends with the one that reaches this number of characters, so that reading it takes about a millisecond. */
const BATCH_LENGTH = 32 * 1024;
const MORE_PAGES = ['LastEvaluatedKey', 'NextToken'];
const SCAN_MEMBERS = [
  'Count',
  'ScannedCount',
  'ConsumedCapacity',
  '$metadata',
  'ResponseMetadata',
  ...MORE_PAGES,
];
const BATCH_MEMBERS = ['ReturnConsumedCapacity', 'ReturnItemCollectionMetrics'];
const CONDITION_MEMBERS = [
  'ConditionExpression',
  'ExpressionAttributeNames',
  'ExpressionAttributeValues',
];
const REQUESTS = ['PutRequest', 'DeleteRequest'];
/** An object that begins like the output of Scan or the input of BatchWriteItem, and is longer than this, is not an item. */
const PLAIN_ITEM_LENGTH_MAX = 1024 * 1024;

/** Reads JSON or Ion: values in a row, each of which is an item, a list of items, the output of Scan or Query, or the input of BatchWriteItem. */
export class DocumentReader {
  readonly #window: TextWindow;
  readonly #options: ReadOptions;
  readonly #parser: JsonParser;
  readonly #keyNames: readonly string[];
  /** The UTF-8 of the line that is being packed, unless that is longer than a batch. */
  readonly #encoded = new Uint8Array(3 * BATCH_LENGTH);
  #hasMorePages = false;
  #triedLine = 0;
  /** The table that the first batch names. */
  #table: string | undefined;

  constructor(window: TextWindow, options: ReadOptions) {
    this.#window = window;
    this.#options = options;
    this.#parser = new (options.format === 'ion' ? IonParser : JsonParser)(window, MAX_ITEM_BYTES);
    this.#keyNames = options.keys.filter((key) => !key.isOfIndex).map(({ name }) => name);
  }

  async *batches(): AsyncGenerator<readonly Row[]> {
    const { format, isStrict, notice, onMorePages = notice } = this.#options;
    const takesScans = format === 'json' && !isStrict;
    try {
      for (;;) {
        const first = await this.#step((parser) => parser.nextAtTop());
        if (first === '') break;
        const mayHaveList = first === '{' && takesScans;
        if (first === '[' && (format === 'ion' || takesScans)) yield* this.#list();
        else if (mayHaveList && (await this.#leadsToList((parser) => this.#toItems(parser))))
          yield* this.#scan();
        else if (
          mayHaveList &&
          (await this.#leadsToList((parser) => this.#toRequests(parser) !== undefined))
        )
          yield* this.#batch();
        else {
          // A line that chunks share would otherwise take the parser, which is several times slower.
          for (let held = this.#cutLineLength(); held > 0; held = this.#cutLineLength())
            await this.#window.fill(2 * held);
          const packed = this.#packedLines();
          yield packed.length > 0 ? packed : [await this.#window.read(() => this.#line())];
        }
      }
    } catch (error) {
      if (!(error instanceof SyntaxFault)) throw error;
      throw new FormatError(error.reason, this.#window.lineAt(error.at));
    }
    if (this.#hasMorePages)
      onMorePages?.('its last page names a next one, so that it has only a part of the table');
  }

  /** Parses something, and goes past it. */
  #step<T>(parse: (parser: JsonParser) => T): Promise<T> {
    return this.#window.read(() => {
      const result = parse(this.#parser.restart());
      this.#window.advance(this.#parser.at);
      return result;
    });
  }

  /** The length of the window's rest, if that is the beginning of a line that may be packed. Otherwise 0. */
  #cutLineLength(): number {
    const { text, at, isComplete } = this.#window;
    if (isComplete || text.length - at > PACKED_JSON_BYTES_MAX) return 0;
    if (!this.#mayPack() || text.includes('\n', at) || text.includes('\r', at)) return 0;
    return text.length - at;
  }

  /** A line with many items is tried only once. */
  #mayPack(): boolean {
    const { format, isStrict } = this.#options;
    return format === 'json' && isStrict === true && this.#window.line !== this.#triedLine;
  }

  /** Packs the next lines, as far as the window has them whole and they need no parser. */
  #packedLines(): Row[] {
    const window = this.#window;
    const { text, at: start } = window;
    const rows: Row[] = [];
    for (let row = this.#packedLine(); row; row = this.#packedLine()) {
      rows.push(row);
      const lineFeed = text[window.at] === '\r' ? window.at + 1 : window.at;
      const next = lineFeed + 1;
      if (text[lineFeed] !== '\n' || next - start >= BATCH_LENGTH) break;
      if (!text.startsWith(EXPORTED_HEAD, next) || !text.includes('\n', next)) break;
      window.advance(next);
    }
    return rows;
  }

  /** Packs a line of DynamoDB's exports without making objects of its values. Undefined: the parser has to read it. */
  #packedLine(): Row | undefined {
    if (!this.#mayPack()) return undefined;
    const { text, at, line } = this.#window;
    this.#triedLine = line;
    if (!text.startsWith(EXPORTED_HEAD, at)) return undefined;
    const rest = before('\r', before('\n', text.slice(at + EXPORTED_HEAD.length)));
    if (!rest.endsWith('}')) return undefined;
    const bytes =
      rest.length > BATCH_LENGTH
        ? utf8(rest)
        : this.#encoded.subarray(0, utf8Into(rest, this.#encoded, 0));
    const packed = packInput(bytes, 0);
    if (packed?.end !== bytes.length - 1) return undefined;
    this.#window.at = at + EXPORTED_HEAD.length + rest.length;
    return checkedRow(line, new ItemView(packed.item), this.#options.keys);
  }

  /**
   * After a fault, a file with an item on each line resumes at the next line. In an indented one, there is no way to know where to
   * resume.
   */
  #line(): Row {
    const window = this.#window;
    const { line } = window;
    try {
      const row = this.#row(this.#parser.restart());
      window.advance(this.#parser.at);
      return row;
    } catch (error) {
      if (!(error instanceof SyntaxFault)) throw error;
      const end = window.afterLine(window.at);
      if (/[[{]$/.test(window.text.slice(window.at, end).trimEnd())) throw error;
      const problem = error.at < end ? error.reason : 'the line ends within its item';
      window.advance(end);
      return { line, problem };
    }
  }

  async *#list(): AsyncGenerator<readonly Row[]> {
    let goesOn = await this.#step((parser) => parser.take('[') && !parser.take(']'));
    while (goesOn) {
      await this.#step((parser) => parser.next());
      yield [await this.#step((parser) => this.#row(parser))];
      goesOn = await this.#step((parser) => parser.goesOn(']'));
    }
  }

  /** Whether the next object is not an item, but has a list of them, which `toList` finds. */
  async #leadsToList(toList: (parser: JsonParser) => boolean): Promise<boolean> {
    const window = this.#window;
    const parses = (parse: (parser: JsonParser) => boolean) => {
      try {
        return parse(this.#parser.restart());
      } catch (error) {
        if (error instanceof SyntaxFault) return false;
        throw error;
      }
    };
    if (!(await window.read(() => parses(toList)))) return false;
    // A plain item may have such a list too, but it also has a key.
    await window.fill(PLAIN_ITEM_LENGTH_MAX);
    try {
      return !parses((parser) => this.#hasKey(membersOf(parser.value())));
    } catch (error) {
      if (error === INCOMPLETE) return true;
      throw error;
    }
  }

  /** Goes to the list `Items`, if only other members of Scan's output come before it. */
  #toItems(parser: JsonParser): boolean {
    this.#hasMorePages = false;
    parser.expect('{');
    for (let name = parser.name(); name !== 'Items'; name = parser.name()) {
      if (!SCAN_MEMBERS.includes(name)) return false;
      this.#passMember(parser, name);
      parser.expect(',');
    }
    return parser.next() === '[';
  }

  async *#scan(): AsyncGenerator<readonly Row[]> {
    await this.#step((parser) => this.#toItems(parser));
    yield* this.#list();
    await this.#step((parser) => {
      while (parser.goesOn('}')) {
        const name = parser.name();
        if (SCAN_MEMBERS.includes(name)) this.#passMember(parser, name);
        else
          throw new SyntaxFault(
            `the output of Scan has no member ${quotedExcerpt(name)}`,
            parser.at,
          );
      }
    });
  }

  /** Goes to the list of requests in `{"TABLE": […]}`, as in AWS's sample files, or in `RequestItems` around that. */
  #toRequests(parser: JsonParser): { table: string; isWrapped: boolean } | undefined {
    parser.expect('{');
    let table = parser.name();
    for (; BATCH_MEMBERS.includes(table); table = parser.name()) {
      parser.value();
      parser.expect(',');
    }
    const isWrapped = table === 'RequestItems' && parser.take('{');
    if (isWrapped) table = parser.name();
    const { at } = parser;
    if (!parser.take('[') || !parser.take('{') || !REQUESTS.includes(parser.name()))
      return undefined;
    parser.at = at;
    return { table, isWrapped };
  }

  async *#batch(): AsyncGenerator<readonly Row[]> {
    const { table, isWrapped } = (await this.#step((parser) => this.#toRequests(parser))) ?? {};
    const assertSame = (name: string | undefined) => {
      this.#table ??= name;
      if (name === this.#table) return;
      const names = `${quotedExcerpt(this.#table ?? '')} and ${quotedExcerpt(name ?? '')}`;
      throw new SyntaxFault(
        `it has items of the tables ${names}: give each table a file`,
        this.#parser.at,
      );
    };
    assertSame(table);
    yield* this.#list();
    await this.#step((parser) => {
      if (parser.goesOn('}')) {
        assertSame(parser.name());
        throw new SyntaxFault(`the name ${quotedExcerpt(table ?? '')} occurs twice`, parser.at);
      }
      while (isWrapped && parser.goesOn('}')) {
        const name = parser.name();
        if (BATCH_MEMBERS.includes(name)) parser.value();
        else
          throw new SyntaxFault(
            `the input of BatchWriteItem has no member ${quotedExcerpt(name)}`,
            parser.at,
          );
      }
    });
  }

  #passMember(parser: JsonParser, name: string): void {
    if (parser.value() !== null && MORE_PAGES.includes(name)) this.#hasMorePages = true;
  }

  #row(parser: JsonParser): Row {
    const { line } = this.#window;
    const value = parser.value();
    if (parser.problem !== undefined) return { line, problem: parser.problem };
    try {
      const { keys, isStrict, hasConditions } = this.#options;
      if (hasConditions) return this.#withCondition(line, membersOf(value));
      const typed = this.#typed(value);
      const row = rowOf(line, typed, keys);
      if (row.item || isStrict) return row;
      // Numbers without quotes, as in `{"N": 1}`, are rare, so that only an item with a problem is searched for them.
      return rowOf(
        line,
        mapMembers(typed, (one) => inJson(one)),
        keys,
      );
    } catch (error) {
      if (!(error instanceof TypeError)) throw error;
      return { line, problem: error.message };
    }
  }

  /** Throws a TypeError if the members are not those of an item and its condition. */
  #withCondition(line: number, { Item, ...condition }: Members): Row {
    const unknown = Object.keys(condition).find((name) => !CONDITION_MEMBERS.includes(name));
    if (unknown !== undefined) throw new TypeError(`a row has no member ${quotedExcerpt(unknown)}`);
    if (!isMembers(Item)) throw new TypeError('expected an object with the member Item');
    const row = rowOf(line, this.#typed({ Item }), this.#options.keys);
    const { ExpressionAttributeValues: values } = condition;
    if (!row.item) return row;
    if (this.#options.format !== 'ion' || !isMembers(values)) return { ...row, condition };
    const ExpressionAttributeValues = attributesOf(values, 'ExpressionAttributeValues');
    return { ...row, condition: { ...condition, ExpressionAttributeValues } };
  }

  /** Throws a TypeError if the value can be no item. */
  #typed(value: unknown): Members {
    const { format, isStrict } = this.#options;
    const outer = isStrict ? membersOf(value) : withoutRequest(membersOf(value));
    const isObject = (one: unknown) => isMembers(one) && !(one instanceof ExactNumber);
    const isWrapped = isObject(outer['Item']) && Object.keys(outer).length === 1;
    if (isStrict && !isWrapped) throw new TypeError('expected an object whose only member is Item');
    if (!isObject(value)) throw new TypeError('expected an object');
    const written = isWrapped ? membersOf(outer['Item']) : outer;
    const item = isStrict ? written : this.#withKeyNames(written);
    const [keyName = ''] = this.#keyNames;
    if (format === 'json' && isStrict) return item;
    const isTyped = format === 'json' && isTypedValue(item[keyName]);
    return isTyped ? inTypedJson(item, keyName) : attributesOf(item, 'item');
  }

  #hasKey(item: Members): boolean {
    return Object.hasOwn(this.#withKeyNames(item), this.#keyNames[0] ?? '');
  }

  /** A key that is missing may be there in another letter case. */
  #withKeyNames(item: Members): Members {
    let renamed = item;
    for (const key of this.#keyNames) {
      if (Object.hasOwn(item, key)) continue;
      const [name, other] = Object.keys(item).filter(
        (one) => foldedName(one) === foldedName(key) && !this.#keyNames.includes(one),
      );
      if (name === undefined || other !== undefined) continue;
      this.#options.notice?.(`${quotedExcerpt(name)} is taken for the key ${quotedExcerpt(key)}`);
      const entries = Object.entries(renamed);
      renamed = Object.fromEntries(
        entries.map(([one, value]) => [one === name ? key : one, value]),
      );
    }
    return renamed;
  }
}

/** The text before the first occurrence of the character, or all of it. */
function before(character: string, text: string): string {
  const end = text.indexOf(character);
  return end < 0 ? text : text.slice(0, end);
}

/** Throws a TypeError for a request that has no item. */
function withoutRequest(outer: Members): Members {
  const [name, other] = Object.keys(outer);
  if (name === undefined || other !== undefined || !REQUESTS.includes(name)) return outer;
  if (name === 'DeleteRequest') throw new TypeError('a DeleteRequest cannot be imported');
  return membersOf(outer[name]);
}
