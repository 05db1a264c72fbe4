import { mayScanKeys } from '../../../api/dynamodb/index.ts';
import type { MayScan } from '../../../cluster/node/index.ts';
import type { HttpRequest } from '../request.ts';
import type { Administration } from '../service.ts';

/** Selects the tables whose partition keys and hashes the caller may see (O10). */
export function mayScan(request: HttpRequest, { hidesItems }: Administration): MayScan {
  return request.caller ? (map, table) => mayScanKeys(request, map, table) : () => !hidesItems;
}
