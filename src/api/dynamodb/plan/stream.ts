import type { TableSpec } from '../../../state/controller/index.ts';
import { optional, required, structure } from '../decode/collections.ts';
import { boolean, type Decoded, oneOf } from '../decode/shape.ts';
import { invalidValue, validationError } from '../errors.ts';

/** A parameter of CreateTable and UpdateTable. */
export const streamSpecification = structure('StreamSpecification', {
  StreamEnabled: required(boolean()),
  StreamViewType: optional(oneOf('NEW_IMAGE', 'OLD_IMAGE', 'NEW_AND_OLD_IMAGES', 'KEYS_ONLY')),
});

type Parameter = Decoded<typeof streamSpecification>;

/** The stream of a new table. Throws ValidationException. */
export function planNewStream({
  StreamEnabled: isOn,
  StreamViewType: view,
}: Parameter): TableSpec['stream'] {
  if (isOn === (view !== undefined)) return view;
  throw invalidValue(
    `Table is being created with a stream ${
      isOn
        ? 'enabled, UpdateViewType is required'
        : 'disabled, UpdateViewType should not be specified'
    }`,
  );
}

/** The stream that UpdateTable sets. Undefined: the table has none afterwards. Throws ValidationException. */
export function planStreamChange(
  { StreamEnabled: isOn, StreamViewType: view }: Parameter,
  { name, stream }: TableSpec,
): TableSpec['stream'] {
  if (isOn !== (view !== undefined)) {
    throw invalidValue(
      `If stream is being ${
        isOn
          ? 'enabled then UpdateViewType is required'
          : 'disabled, then UpdateViewType must not be specified'
      }`,
    );
  }
  if (isOn === (stream === undefined)) return view;
  const problem = isOn ? 'Table already has an enabled stream' : 'Table has no stream to disable';
  throw validationError(`${problem}: TableName: ${name}`);
}
