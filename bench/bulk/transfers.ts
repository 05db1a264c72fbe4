/** The rows of `bulk` that MongoDB takes no part in: a load by clients, the archive, an export, and the import of its files. */

import { giveUp } from '../harness/processes.ts';
import type { Cluster } from '../systems/cluster.ts';
import { Orders } from './large/orders.ts';
import type { Operator } from './operator.ts';

export const EXPORTS = 'exports';
export const [LOADED, REIMPORTED] = ['loaded', 'reimported'];
const LOADERS = 32;

/** Each of the last three works on the result of the one before it, beginning with the table `TableName`. */
export function transfersOf(
  { client }: Cluster,
  operator: Operator,
  TableName: string,
  items: number,
) {
  const recover = (PointInTimeRecoveryEnabled: boolean) =>
    client.ask(
      'UpdateContinuousBackups',
      { TableName, PointInTimeRecoverySpecification: { PointInTimeRecoveryEnabled } },
      0,
    );
  async function latestRestorable(): Promise<number | undefined> {
    const state = await client.send('DescribeContinuousBackups', JSON.stringify({ TableName }), 0);
    const { PointInTimeRecoveryDescription } = JSON.parse(state).ContinuousBackupsDescription;
    return PointInTimeRecoveryDescription.LatestRestorableDateTime;
  }
  let prefix = '';
  async function exportAt(ExportTime?: number) {
    type Described = { ExportDescription: { ExportArn: string; ExportStatus: string } };
    const ask = async (operation: string, content: object) =>
      (await client.ask<Described>(operation, content, 0)).ExportDescription;
    const { Table } = await client.ask<{ Table: { TableArn: string } }>(
      'DescribeTable',
      { TableName },
      0,
    );
    let state = await ask('ExportTableToPointInTime', {
      TableArn: Table.TableArn,
      S3Bucket: EXPORTS,
      ExportTime,
    });
    await operator.until('the export ends', async () => {
      state = await ask('DescribeExport', { ExportArn: state.ExportArn });
      return state.ExportStatus !== 'IN_PROGRESS';
    });
    if (state.ExportStatus !== 'COMPLETED') giveUp(`the export failed: ${JSON.stringify(state)}`);
    prefix = `AWSDynamoDB/${state.ExportArn.split('/').at(-1)}/data/`;
  }
  return {
    async batches() {
      const orders = new Orders(items);
      await operator.createTable(LOADED);
      await client.fill(LOADED, items, LOADERS, (i) => orders.at(i).json);
    },
    async archive() {
      await recover(true);
      await operator.until('the archive has the table', async () => !!(await latestRestorable()));
    },
    latestRestorable,
    endArchive: () => recover(false),
    exportAt,
    async export() {
      await exportAt();
      await recover(false);
    },
    reimport: () => operator.importTable(REIMPORTED, EXPORTS, prefix),
  };
}
