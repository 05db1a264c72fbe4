import type { Call } from '../call.ts';
import { parseBody } from '../decode/json.ts';
import { parseBodyWithItems } from '../decode/packed-items.ts';
import type { FieldState, Shape } from '../decode/shape.ts';
import { Violations } from '../validate/violations.ts';

/** One operation of the API. */
export interface Operation {
  readonly name: string;
  /** All parameters that DynamoDB defines for the operation. */
  readonly parameters: ReadonlyMap<string, FieldState>;
  /** Gives the body of the response. Throws an ApiError, or rejects with it. */
  answer(call: Call): Promise<Uint8Array>;
}

/**
 * Makes an operation that decodes and checks its parameters by their declaration, then runs. `run`
 * may trust what `input` declares. An operation that writes must take effect once, however often an
 * SDK sends it (S1): `run` gives the database what `attemptOf` says about the call.
 */
export function operation<I>(
  name: string,
  input: Shape<I>,
  run: (input: I, call: Call) => Promise<Uint8Array>,
): Operation {
  const { fields: parameters = new Map() } = input;
  const reportsCapacity = parameters.has('ReturnConsumedCapacity');
  const answer = (call: Call) => {
    const given = parametersOf(input, call.body);
    if (call.caller && reportsCapacity) {
      const { ReturnConsumedCapacity: asked } = given as { ReturnConsumedCapacity?: string };
      call.returnConsumedCapacity = asked ?? 'NONE';
    }
    return run(given, call);
  };
  return { name, parameters, answer };
}

function parametersOf<I>(input: Shape<I>, body: Uint8Array): I {
  const json = (input.items && parseBodyWithItems(body, input.items)) ?? parseBody(body);
  const parameters = input.decode(json, 'field');
  const violations = new Violations();
  input.check(parameters, '', violations);
  violations.throwIfAny();
  return parameters;
}
