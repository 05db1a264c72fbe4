import { type Members, membersOf } from '../formats/index.ts';
import { type Attributes, Intrinsics, TABLE_TYPE } from '../tables/index.ts';

export const FUNCTION_TYPE = /^AWS::(Lambda|Serverless)::Function$/;
export const LAYER_TYPE = /^AWS::(Lambda|Serverless)::LayerVersion$/;
const QUALIFIED_TYPE = /^AWS::Lambda::(Alias|Version)$/;

/** Follows the references of a template to its tables and functions. */
export class References {
  /** Also knows the ARNs of tables, and the names and ARNs of functions. */
  readonly intrinsics: Intrinsics;
  /** Gives a stream an ARN with the name of its table. The true one has the time at which it is created. */
  readonly #withStreams: Intrinsics;
  readonly #resources: Members;

  constructor(body: Members, parameters: Readonly<Record<string, string>>) {
    this.#resources = membersOf(body['Resources']);
    const known: Attributes = (id, attribute) => this.#attribute(id, attribute);
    this.intrinsics = new Intrinsics(body, parameters, known);
    this.#withStreams = new Intrinsics(body, parameters, (id, attribute) => {
      if (attribute !== 'StreamArn') return known(id, attribute);
      const table = known(id, 'Arn');
      return table && `${table}/stream/latest`;
    });
  }

  /** Throws if the value is not the ARN of a table's stream. */
  tableOfStream(value: unknown): string {
    const arn = String(this.#withStreams.evaluate(value));
    const table = /^arn:[^:]*:dynamodb:[^:]*:[^:]*:table\/([^/]+)\/stream\//.exec(arn)?.[1];
    if (table === undefined) throw new Error(`${arn} is no stream of a table`);
    return table;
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
    try {
      return String(this.intrinsics.evaluate(this.#property(id, 'FunctionName')) ?? id);
    } catch {
      return id;
    }
  }

  #attribute(id: string, attribute: string | undefined): string | undefined {
    const type = this.#typeOf(id);
    const arn = (service: string, rest: string) => {
      const [region, account] = ['AWS::Region', 'AWS::AccountId'].map((Ref) =>
        this.intrinsics.evaluate({ Ref }),
      );
      return `arn:aws:${service}:${region}:${account}:${rest}`;
    };
    if (TABLE_TYPE.test(type) && attribute === 'Arn')
      return arn('dynamodb', `table/${this.intrinsics.evaluate({ Ref: id })}`);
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

  #typeOf(id: string): string {
    return String(membersOf(this.#resources[id])['Type']);
  }

  #property(id: string, name: string): unknown {
    return membersOf(membersOf(this.#resources[id])['Properties'])[name];
  }
}
