import type { ComponentType } from 'preact';
import { hasCode } from '../../api/index.ts';
import { counted, formatBytes } from '../../format.ts';
import { href } from '../../router.ts';
import {
  Await,
  Button,
  Card,
  EmptyState,
  ErrorNotice,
  LazyPage,
  Page,
  Tabs,
  useLoad,
} from '../../ui/index.ts';
import { BackupsTab } from '../backups/tab.tsx';
import { describeTable } from '../calls.ts';
import { ItemsTab } from '../items/tab.tsx';
import { StreamTab } from '../stream/tab.tsx';
import { StatusBadge } from '../tables/badges.tsx';
import { isChanging, type TableProps } from '../tables/description.ts';
import { TransferTab } from '../transfer/tab.tsx';
import { IndexesTab } from './indexes.tsx';
import { SettingsTab } from './settings.tsx';

const CHANGING_REFRESH_MS = 1_000;

const TABS: readonly (readonly [string, string, ComponentType<TableProps>])[] = [
  ['items', 'Items', ItemsTab],
  ['metrics', 'Metrics', MetricsTab],
  ['indexes', 'Indexes', IndexesTab],
  ['stream', 'Stream', StreamTab],
  ['transfer', 'Import and export', TransferTab],
  ['backups', 'Backups', BackupsTab],
  ['settings', 'Settings', SettingsTab],
];

/** The library for charts is loaded only for this tab. */
function MetricsTab({ table: { TableName: name } }: TableProps) {
  const load = async () => (await import('../../cluster/charts/table-charts.tsx')).TableCharts;
  return <LazyPage key={name} load={load} props={{ name }} />;
}

export function TablePage({ name, tab }: { name: string; tab: string }) {
  const described = useLoad(
    (signal) => describeTable(name, signal),
    [name],
    (table) => (isChanging(table) ? CHANGING_REFRESH_MS : undefined),
  );
  const { data: table, error, reload } = described;
  const trail = [['Tables', href(['tables'])]] as const;
  const isMissing = hasCode(error, 'ResourceNotFoundException');
  if (!table || isMissing) {
    const back = <Button href={href(['tables'])}>Show all tables</Button>;
    return (
      <Page title={name} trail={trail}>
        <Card flush>
          {isMissing ? (
            <EmptyState icon="search" title="There is no such table" actions={back}>
              It may have been deleted. Names are case-sensitive.
            </EmptyState>
          ) : (
            <Await value={described}>{() => null}</Await>
          )}
        </Card>
      </Page>
    );
  }
  const Content = TABS.find(([id]) => id === tab)?.[2] ?? ItemsTab;
  const status = table.RestoreSummary?.RestoreInProgress ? 'RESTORING' : table.TableStatus;
  const isUsable = table.TableStatus !== 'CREATING' && table.TableStatus !== 'DELETING';
  const badge = (
    <>
      <StatusBadge status={status} />
      <span class="muted">
        {counted(table.ItemCount, 'item')} · {formatBytes(table.TableSizeBytes)}
      </span>
    </>
  );
  return (
    <Page title={name} trail={trail} badge={badge}>
      <Tabs
        label="Table"
        tabs={TABS.map(([id, label, Tab]) => ({
          label,
          href: href(['tables', name, id]),
          isCurrent: Tab === Content,
        }))}
      />
      <ErrorNotice error={error} />
      {isUsable || Content === SettingsTab ? (
        <Content table={table} reload={reload} />
      ) : (
        <Card flush>
          <EmptyState icon="clock" title={`The cluster is ${status.toLowerCase()} this table`}>
            This page changes by itself when that is done.
          </EmptyState>
        </Card>
      )}
    </Page>
  );
}
