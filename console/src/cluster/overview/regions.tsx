import { regionReportsIn } from '../../../../src/base/monitor/index.ts';
import { Card, Table } from '../../ui/index.ts';
import type { Status } from '../status.ts';
import { formatMs, formatSeconds } from '../words.ts';

const MINUTE_MS = 60_000;

/** The other regions in which tables have replicas. A cluster without global tables shows nothing. */
export function Regions({ status: { nodes } }: { status: Status }) {
  const regions = regionReportsIn(nodes);
  if (regions.length === 0) return null;
  return (
    <Card
      title="Other regions"
      description="The lag is the age of the oldest change of a global table that a region has not confirmed."
      flush
    >
      <Table
        label="Other regions"
        rows={regions}
        rowKey={({ region }) => region}
        columns={[
          { header: 'Region', cell: ({ region }) => <strong>{region}</strong> },
          {
            header: 'Lag',
            align: 'end',
            cell: ({ lagMs }) =>
              lagMs < MINUTE_MS ? formatMs(lagMs) : formatSeconds(lagMs / 1000),
          },
          { header: 'Table furthest behind', cell: ({ table }) => table ?? 'None' },
          {
            header: 'Messages',
            cell: ({ trouble }) =>
              trouble === undefined ? 'Arrive' : <span class="wrap">Fail: {trouble}</span>,
          },
        ]}
      />
    </Card>
  );
}
