import './cluster.css';
import type { ComponentChildren } from 'preact';
import { chosenKey, settings } from '../api/index.ts';
import { href, useRoute } from '../router.ts';
import { Button, Card, EmptyState, Loading, Page, Tabs } from '../ui/index.ts';
import { Activity } from './activity.tsx';
import { Charts } from './charts/charts.tsx';
import { Doctor } from './doctor.tsx';
import { Events } from './events.tsx';
import { Failover } from './failover/failover.tsx';
import { HealthBadge, Outage } from './health.tsx';
import { Jobs } from './jobs.tsx';
import { Keys } from './keys/keys.tsx';
import { Overview } from './overview/overview.tsx';
import { Awaited, RefreshError } from './parts.tsx';
import { Shards, shardsQuery } from './shards/shards.tsx';
import { PAGE_TABLES, type Snapshot, useStatus } from './status.ts';
import { Tests } from './tests.tsx';

const REFRESH_MS = 2_000;
/** A failover is over within a few seconds. */
const FAILOVER_REFRESH_MS = 1_000;

const TABS = [
  ['', 'Overview'],
  ['charts', 'Charts'],
  ['shards', 'Shards'],
  ['activity', 'Activity'],
  ['events', 'Events'],
  ['jobs', 'Jobs'],
  ['doctor', 'Doctor'],
  ['keys', 'Access keys'],
  ['failover', 'Failover'],
  ['tests', 'Tests'],
] as const;

export function ClusterScreen() {
  const { path, query } = useRoute();
  const name = path[1] ?? '';
  const { isDev } = settings();
  // The buttons of the failover act on the main cluster.
  const tabs = TABS.filter(([tab]) =>
    tab === 'failover' ? isDev && !chosenKey() : tab !== 'tests' || isDev,
  );
  const tab = tabs.find(([one]) => one === name)?.[0];
  const tables =
    tab === 'shards'
      ? shardsQuery(query)
      : `limit=${tab === '' || tab === 'failover' ? PAGE_TABLES : 0}`;
  const loaded = useStatus(tables, tab === 'failover' ? FAILOVER_REFRESH_MS : REFRESH_MS);
  const status = loaded.data?.status;

  const withStatus = (content: (snapshot: Snapshot) => ComponentChildren) => (
    <Awaited value={loaded} right="flotilla:GetStatus">
      {(snapshot) => {
        if (snapshot.status.configNumber === 0) return <NoCluster />;
        const isUsable = snapshot.query === tables || tables === 'limit=0';
        return isUsable ? (
          content(snapshot)
        ) : (
          <Card flush>
            <Loading />
          </Card>
        );
      }}
    </Awaited>
  );

  return (
    <Page title="Cluster" badge={status && <HealthBadge status={status} error={loaded.error} />}>
      <div class="cluster">
        <Tabs
          label="Cluster"
          tabs={tabs.map(([one, label]) => ({
            label,
            href: href(one ? ['cluster', one] : ['cluster']),
            isCurrent: one === tab,
          }))}
        />
        {/* The buttons of a failover must not move when a notice comes or goes. */}
        {tab !== 'failover' && <RefreshError value={loaded} />}
        {tab !== 'failover' && status && loaded.error === undefined && <Outage status={status} />}
        {tab === '' && withStatus((all) => <Overview {...all} onChanged={loaded.reload} />)}
        {tab === 'charts' && <Charts />}
        {tab === 'shards' &&
          withStatus((all) => <Shards status={all.status} onChanged={loaded.reload} />)}
        {tab === 'activity' && withStatus((all) => <Activity status={all.status} />)}
        {tab === 'events' && <Events nodes={status?.nodes.map(({ name }) => name) ?? []} />}
        {tab === 'jobs' && withStatus((all) => <Jobs {...all} />)}
        {tab === 'doctor' && <Doctor />}
        {tab === 'keys' && <Keys />}
        {tab === 'failover' && (
          <Failover status={loaded.error === undefined ? status : undefined} />
        )}
        {tab === 'tests' && <Tests />}
        {tab === undefined && <NoSuchTab />}
      </div>
    </Page>
  );
}

function NoCluster() {
  return (
    <Card flush>
      <EmptyState icon="clock" tone="warning" title="This node has not found its cluster yet">
        Start the other nodes. The log of {settings().node} says which ones it waits for, and this
        page continues by itself.
      </EmptyState>
    </Card>
  );
}

function NoSuchTab() {
  return (
    <Card flush>
      <EmptyState
        icon="search"
        title="The console has no such page"
        actions={<Button href={href(['cluster'])}>Go to the overview</Button>}
      />
    </Card>
  );
}
