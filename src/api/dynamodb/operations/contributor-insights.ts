import {
  INSIGHTS_MODES,
  type Insights,
  type Table,
  type TableId,
} from '../../../state/controller/index.ts';
import { authorize } from '../access/authorize.ts';
import type { Call } from '../call.ts';
import { optional, required, structure } from '../decode/collections.ts';
import { integer, oneOf, string } from '../decode/shape.ts';
import { managedTableName } from '../decode/table-name.ts';
import { jsonBytes } from '../encode/body.ts';
import { ApiError } from '../errors.ts';
import { failureError, presentTable, tableNotFound } from '../plan/table.ts';
import { operation } from '../request/operation.ts';
import { tableIn } from '../table-calls.ts';

// The setting is kept for tools that manage it, and has no effect. The console shows the hot keys of all tables.

const PAGE_MAX = 100;

const target = {
  TableName: required(managedTableName()),
  IndexName: optional(string({ min: 3, max: 255 })),
};

export const updateContributorInsights = operation(
  'UpdateContributorInsights',
  structure('UpdateContributorInsightsInput', {
    ...target,
    ContributorInsightsAction: required(oneOf('ENABLE', 'DISABLE')),
    ContributorInsightsMode: optional(oneOf(...INSIGHTS_MODES)),
  }),
  async (parameters, call) => {
    const { TableName, IndexName, ContributorInsightsMode = INSIGHTS_MODES[0] } = parameters;
    const id = await idOf(call, TableName, IndexName);
    const mode =
      parameters.ContributorInsightsAction === 'ENABLE' ? ContributorInsightsMode : undefined;
    const outcome = await call.database.catalogue.setInsights(id, mode, call);
    if (outcome.kind === 'no-table') throw tableNotFound(TableName);
    if (outcome.kind !== 'done') throw failureError(outcome, 'write');
    return responseOf(TableName, IndexName, mode);
  },
  (receipt, { TableName, IndexName }) =>
    responseOf(TableName, IndexName, tableIn(receipt).insights?.mode),
);

function responseOf(TableName: string, IndexName: string | undefined, mode?: Insights['mode']) {
  return jsonBytes({
    TableName,
    IndexName,
    ContributorInsightsStatus: mode ? 'ENABLING' : 'DISABLING',
    ContributorInsightsMode: mode,
  });
}

export const describeContributorInsights = operation(
  'DescribeContributorInsights',
  structure('DescribeContributorInsightsInput', target),
  async ({ TableName, IndexName }, call) => {
    const id = await idOf(call, TableName, IndexName);
    const insights = (await tablesWithInsights(call)).find((one) => one.id === id)?.insights;
    return jsonBytes({
      ...summaryOf(TableName, IndexName, insights),
      LastUpdateDateTime: insights && insights.updatedAt / 1000,
    });
  },
);

export const listContributorInsights = operation(
  'ListContributorInsights',
  structure('ListContributorInsightsInput', {
    TableName: optional(managedTableName()),
    NextToken: optional(string()),
    MaxResults: optional(integer({ min: 0, max: PAGE_MAX })),
  }),
  async ({ TableName, NextToken: after = '', MaxResults }, call) => {
    if (TableName !== undefined && !(await presentTable(call, TableName)))
      throw tableNotFound(TableName);
    const found = (await tablesWithInsights(call))
      .map(({ spec: { name }, insights }) => {
        // The table with the entries of an index is called TABLE/INDEX.
        const [table = '', index] = name.split('/');
        return { name, summary: summaryOf(table, index, insights) };
      })
      .filter(
        ({ name, summary }) =>
          name > after && (TableName ?? summary.TableName) === summary.TableName,
      )
      .sort((a, b) => (a.name < b.name ? -1 : 1));
    const page = found.slice(0, MaxResults || PAGE_MAX);
    return jsonBytes({
      ContributorInsightsSummaries: page.map(({ summary }) => summary),
      NextToken: found.length > page.length ? page.at(-1)?.name : undefined,
    });
  },
);

/** Authorizes the operation, and finds the table or the table with the entries of its global index. */
async function idOf(call: Call, name: string, indexName: string | undefined): Promise<TableId> {
  const found = await presentTable(call, name);
  authorize(call, call.access.actions[0], found?.spec ?? { name, tags: [] }, undefined, indexName);
  if (!found) throw tableNotFound(name);
  if (indexName === undefined) return found.id;
  const index = found.spec.globalIndexes?.find((one) => one.name === indexName);
  if (index) return index.table;
  throw new ApiError(
    'ResourceNotFoundException',
    `Requested resource not found: Index: ${indexName} not found for table: ${name}`,
  );
}

async function tablesWithInsights({ database }: Call): Promise<readonly Table[]> {
  const tables = await database.catalogue.tablesWithInsights();
  if ('kind' in tables) throw failureError(tables);
  return tables;
}

function summaryOf(TableName: string, IndexName: string | undefined, insights?: Insights) {
  return {
    TableName,
    IndexName,
    ContributorInsightsStatus: insights ? 'ENABLED' : 'DISABLED',
    ContributorInsightsMode: insights?.mode,
  };
}
