import { type Members, membersOf } from '../formats/index.ts';
import {
  type Attributes,
  attempt,
  type Exports,
  IMPORT,
  Intrinsics,
  TABLE_TYPE,
} from '../tables/index.ts';

export const FUNCTION_TYPE = /^AWS::(Lambda|Serverless)::Function$/;
export const LAYER_TYPE = /^AWS::(Lambda|Serverless)::LayerVersion$/;
const QUALIFIED_TYPE = /^AWS::Lambda::(Alias|Version)$/;

/** The source of a mapping is a queue, or something else that Flotilla does not replace. */
export class NoStream extends Error {}

/** Follows the references of a template to its tables and functions. */
export class References {
  /** Also knows the ARNs of tables, and the names and ARNs of functions. */
  readonly intrinsics: Intrinsics;
  /** Gives a stream an ARN with the name of its table. The true one has the time at which it is created. */
  readonly #withStreams: Intrinsics;
  readonly #resources: Members;
  readonly #names = new Map<string, string>();
  readonly #exports: Exports;
  readonly #account: string | undefined;

  /** `account` is that of the ARNs of tables, if it is not the one in their names. */
  constructor(
    body: Members,
    parameters: Readonly<Record<string, string>>,
    exports: Exports,
    account: string | undefined,
  ) {
    this.#exports = exports;
    this.#account = account;
    this.#resources = membersOf(body['Resources']);
    const known: Attributes = (id, attribute) => this.#attribute(id, attribute);
    this.intrinsics = new Intrinsics(body, parameters, known);
    this.#withStreams = new Intrinsics(
      body,
      parameters,
      (id, attribute) => {
        const table = this.#tableAt(id, attribute);
        if (table?.attribute !== 'StreamArn') return known(id, attribute);
        return this.#arn('dynamodb', `table/${table.table}/stream/latest`);
      },
      this.intrinsics.expansion,
    );
  }

  /** Throws if the value is not the ARN of a table's stream: a {@link NoStream} if it is known to be something else. */
  tableOfStream(value: unknown): string {
    const [id = ''] = [membersOf(value)['Fn::GetAtt'] ?? membersOf(value)['Ref'] ?? '']
      .flat()
      .map(String)
      .join('.')
      .split('.');
    if (/^AWS::(SQS|Kinesis|MSK|AmazonMQ|DocDB)::/.test(this.#typeOf(id)))
      throw new NoStream(`${id} is no table`);
    const arn = String(this.#withStreams.evaluate(value));
    const table = /^arn:[^:]*:dynamodb:[^:]*:[^:]*:table\/([^/]+)\/stream\//.exec(arn)?.[1];
    if (table !== undefined) return table;
    const isOther = /^arn:[^:]*:(?!dynamodb:)\w+:/.test(arn);
    throw new (isOther ? NoStream : Error)(`${arn} is no stream of a table`);
  }

  /** The logical id of the function with this name or ARN. Throws if the template has none. */
  functionOf(value: unknown): string {
    const text = String(this.intrinsics.evaluate(value));
    const [name] = text.replace(/^(arn:.*?|\d+):function:/, '').split(':');
    const id = Object.keys(this.#resources).find(
      (one) => FUNCTION_TYPE.test(this.#typeOf(one)) && this.nameOf(one) === name,
    );
    if (id === undefined) throw new Error(`the template has no function ${name}`);
    return id;
  }

  /** The logical id of the layer with this ARN. Throws if the template has none. */
  layerOf(value: unknown): string {
    const arn = String(this.intrinsics.evaluate(value));
    const id = arn.split(':')[6] ?? '';
    if (LAYER_TYPE.test(this.#typeOf(id))) return id;
    throw new Error(`${arn} is not on this machine`);
  }

  /** A function gets its logical id, unless it has a name that is known without AWS. */
  nameOf(id: string): string {
    const read = () => this.intrinsics.evaluate(this.#property(id, 'FunctionName'));
    return this.#names.getOrInsertComputed(id, () => String(attempt(read) ?? id));
  }

  #attribute(id: string, attribute: string | undefined): string | undefined {
    const type = this.#typeOf(id);
    const arn = (service: string, rest: string) => this.#arn(service, rest);
    const table = this.#tableAt(id, attribute);
    if (table?.attribute === 'Ref') return table.table;
    if (table?.attribute === 'Arn') return arn('dynamodb', `table/${table.table}`);
    if (LAYER_TYPE.test(type)) return arn('lambda', `layer:${id}:1`);
    if (FUNCTION_TYPE.test(type)) {
      if (attribute === undefined) return this.nameOf(id);
      if (attribute === 'Arn') return arn('lambda', `function:${this.nameOf(id)}`);
      if (attribute === 'Alias' || attribute === 'Version')
        return arn('lambda', `function:${this.nameOf(id)}:$LATEST`);
    }
    if (QUALIFIED_TYPE.test(type) && (attribute === undefined || attribute.endsWith('Arn')))
      return this.#attribute(this.functionOf(this.#property(id, 'FunctionName')), 'Alias');
    return undefined;
  }

  /** The table that an attribute of a resource, or an import, belongs to. */
  #tableAt(id: string, attribute: string | undefined): ReturnType<Exports>[number] | undefined {
    if (TABLE_TYPE.test(this.#typeOf(id)) && attribute !== undefined)
      return { table: String(this.intrinsics.evaluate({ Ref: id })), attribute };
    const found = id.startsWith(IMPORT) ? this.#exports(id.slice(IMPORT.length)) : [];
    if (found.length <= 1) return found[0];
    throw new Error(
      `the tables ${found.map(({ table }) => table).join(' and ')} have the same export: remove the tag flotilla:stack from the old one, or give ${id} in the parameters`,
    );
  }

  #arn(service: string, rest: string): string {
    const [region, account] = ['AWS::Region', 'AWS::AccountId'].map((Ref) =>
      this.intrinsics.evaluate({ Ref }),
    );
    return `arn:aws:${service}:${region}:${this.#account ?? account}:${rest}`;
  }

  #typeOf(id: string): string {
    return String(membersOf(this.#resources[id])['Type']);
  }

  #property(id: string, name: string): unknown {
    return membersOf(membersOf(this.#resources[id])['Properties'])[name];
  }
}
