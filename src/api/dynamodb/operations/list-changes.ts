import { fromHex, toHex } from '../../../base/bytes/index.ts';
import { levelFor, supports } from '../../../base/levels/index.ts';
import {
  archiveFolder,
  changePage,
  filesOfChanges,
  SECOND,
} from '../../../cluster/backups/index.ts';
import { authorizePage } from '../access/items.ts';
import { authorizeStored, withStoreTimeout } from '../backups/calls.ts';
import { filterSpecification, planExportFilter } from '../backups/export-filter.ts';
import { exportPeriod, unavailable } from '../backups/export-times.ts';
import type { Call } from '../call.ts';
import { optional, required, structure } from '../decode/collections.ts';
import { boolean, type Decoded, integer, string, timestamp } from '../decode/shape.ts';
import { tableName } from '../decode/table-name.ts';
import { JsonBody } from '../encode/body.ts';
import { validationError } from '../errors.ts';
import { chargeBytes, withinLimits } from '../plan/charges.ts';
import { presentTable } from '../plan/table.ts';
import { operation } from '../request/operation.ts';

const RECORDS_MAX = 5_000;
/** A page cannot end among the versions of one item. The tools wait for a minute. */
const LIMIT_MS = 50_000;

const input = structure('FlotillaListChangesInput', {
  TableName: required(tableName()),
  /** Without it, the records are those of a full export of the table as it was just before `ExportToTime`. */
  ExportFromTime: optional(timestamp()),
  ExportToTime: optional(timestamp()),
  FilterSpecification: optional(filterSpecification),
  /** An item that stops meeting the filter then has a record without a new image, and one that begins to meet it has no old one. */
  FilterEachImage: optional(boolean()),
  /** A page ends soon after it has this many records. */
  Limit: optional(integer({ min: 1, max: RECORDS_MAX })),
  NextToken: optional(string({ max: 8192, pattern: ['([0-9a-f]{2}){8,}', /^([\da-f]{2}){8,}$/] })),
});

/**
 * Returns the records of an export in pages, for `flotilla export` and `flotilla undo`. The next request must have
 * the `ExportToTime` and the `NextToken` of the response. A response has no `Records` until the archive has reached that time.
 */
export const listChanges = operation('FlotillaListChanges', input, (given, call) =>
  withStoreTimeout(call, pageOf(given, call), LIMIT_MS),
);

async function pageOf(given: Decoded<typeof input>, call: Call): Promise<Uint8Array> {
  const { TableName: name, ExportFromTime, ExportToTime, Limit = RECORDS_MAX } = given;
  const table = await presentTable(call, name);
  authorizeStored(call, name, table, undefined);
  const { backups } = call;
  // The right to export shows no items by itself, without that to a bucket. Policies judge a Scan of all attributes, whatever the filter leaves out.
  if (table) authorizePage(call, 'Scan', table, {});
  if (!backups?.hasStore || !table?.archive || table.status === 'DELETING')
    throw unavailable(name, table);
  const filter = planExportFilter(given.FilterSpecification, table);
  const map = await backups.map();
  // The next page may come from a node that lacks the feature.
  if (ExportFromTime === undefined && !supports(map.level, 'listed-items'))
    throw validationError(`ExportFromTime is required below level ${levelFor('listed-items')}`);
  const period = await exportPeriod(backups, map, table, ExportFromTime, ExportToTime);
  const { stamp, head, archived } = period;
  const from = ExportFromTime === undefined ? undefined : period.from;
  const body = new JsonBody().member('ExportToTime', (stamp + 1) / SECOND);
  if (archived.sealed < stamp || backups.isInDoubt(head)) return body.finish();

  const source = { folder: archiveFolder(head.archive), index: archived.index, stamp };
  const files = await filesOfChanges(backups.catalogue.access, source, from);
  const first = fromHex(given.NextToken ?? '');
  const { records, next } = await withinLimits(call, 'read', [], async () => {
    const filtersEachImage = given.FilterEachImage ?? false;
    const page = await changePage(backups, files, {
      first,
      limit: Limit,
      filter,
      filtersEachImage,
    });
    const bytes = page.records.reduce((sum, { length }) => sum + length, 0);
    chargeBytes(call, table.spec.name, bytes);
    return page;
  });
  if (next) body.member('NextToken', toHex(next));
  return body.rawList('Records', records).finish();
}
