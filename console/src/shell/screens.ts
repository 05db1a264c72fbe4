import type { ComponentType } from 'preact';
import type { IconName } from '../ui/index.ts';

export interface Screen {
  /** The first segment of the route. The screen reads the rest with `useRoute`. */
  readonly path: string;
  readonly label: string;
  readonly icon: IconName;
  load(): Promise<ComponentType>;
}

/** The navigation, in its order. The code of a screen is loaded when it is first shown. */
export const SCREENS: readonly Screen[] = [
  {
    path: 'tables',
    label: 'Tables',
    icon: 'table',
    load: async () => (await import('../data/table-screens/screen.tsx')).TablesScreen,
  },
  {
    path: 'partiql',
    label: 'PartiQL',
    icon: 'terminal',
    load: async () => (await import('../data/partiql/screen.tsx')).PartiqlScreen,
  },
  {
    path: 'backups',
    label: 'Backups',
    icon: 'archive',
    load: async () => (await import('../data/backups/screen.tsx')).BackupsScreen,
  },
  {
    path: 'cluster',
    label: 'Cluster',
    icon: 'cluster',
    load: async () => (await import('../cluster/index.tsx')).ClusterScreen,
  },
];
