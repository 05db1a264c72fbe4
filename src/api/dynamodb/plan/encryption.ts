import type { Call } from '../call.ts';
import { validationError } from '../errors.ts';

/** Throws ValidationException if a request asks for encryption that the node cannot vouch for. `otherwise` says how to do without. */
export function checkEncryption(
  { hasPlainVolumes }: Pick<Call, 'hasPlainVolumes'>,
  isAsked: boolean,
  otherwise = 'leave out SSESpecification',
): void {
  if (isAsked && hasPlainVolumes)
    throw validationError(
      `Flotilla does not encrypt its files: put them on encrypted volumes and start the nodes with --encrypted-volumes, or ${otherwise}`,
    );
}
