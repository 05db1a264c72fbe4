import { Card, Notice } from '../../ui/index.ts';
import { ExportForm } from '../items/export-form.tsx';
import type { TableProps } from '../tables/description.ts';
import { ImportCard } from './import-card.tsx';

const BROWSER_BYTES_MAX = 500 * 1024 * 1024;

export function TransferTab(props: TableProps) {
  const { table } = props;
  const input = { TableName: table.TableName, ConsistentRead: true };
  return (
    <>
      <ImportCard {...props} />
      <Card
        title="Export"
        description="Downloads all items. One that changes meanwhile is there in one of its versions."
      >
        {table.TableSizeBytes > BROWSER_BYTES_MAX && (
          <Notice tone="warning">
            The browser has to hold the whole file. For a table of this size, use{' '}
            <code>flotilla export</code>.
          </Notice>
        )}
        <ExportForm table={table} request={() => ({ operation: 'Scan', input })} />
      </Card>
    </>
  );
}
