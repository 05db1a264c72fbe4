import { Page } from '../../ui/index.ts';
import { BackupList } from './list.tsx';

export function BackupsScreen() {
  return (
    <Page
      title="Backups"
      description="A restore makes a new table. To restore a table to a point in time, open its own Backups tab."
    >
      <BackupList />
    </Page>
  );
}
