import { mayScanKeys } from '../../../api/dynamodb/index.ts';
import type { MayScan } from '../../../cluster/node/index.ts';
import type { HttpRequest } from '../request.ts';
import type { Administration } from '../service.ts';

/** Decides of which tables the caller sees partition keys and their hashes (O10). */
export function mayScan(request: HttpRequest, { hidesItems }: Administration): MayScan {
  return request.caller ? (map, table) => mayScanKeys(request, map, table) : () => !hidesItems;
}
