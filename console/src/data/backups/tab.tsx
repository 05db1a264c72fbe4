import type { TableProps } from '../tables/description.ts';
import { BackupList } from './list.tsx';
import { RecoveryCard } from './recovery.tsx';

export function BackupsTab(props: TableProps) {
  return (
    <>
      <RecoveryCard {...props} />
      <BackupList table={props.table.TableName} />
    </>
  );
}
