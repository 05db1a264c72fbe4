import type { ClusterStatus } from '../../../src/cluster/node/index.ts';
import { admin } from '../api/index.ts';
import { usePoll } from '../cluster/poll.ts';
import { counted } from '../format.ts';
import { href } from '../router.ts';
import { Button, Notice } from '../ui/index.ts';

const REFRESH_MS = 10_000;
/** The status grows with the nodes, so that a large cluster is asked less often. */
const REFRESH_MS_PER_NODE = 250;
const NAMES_MAX = 3;

/** Tells the screens of the data that nodes are down. It is empty while all are there, and for a key that may not read the status. */
export function OutageBanner() {
  const { data, error } = usePoll(
    (signal) =>
      admin<ClusterStatus>('GET', '/_flotilla/status?limit=0&brief=true', undefined, { signal }),
    (last) => Math.max(REFRESH_MS, REFRESH_MS_PER_NODE * (last?.nodes.length ?? 0)),
  );
  const down = data?.nodes.filter(({ state }) => state === 'down').map(({ name }) => name) ?? [];
  if (down.length === 0 || error !== undefined) return null;
  const names = down.length > NAMES_MAX ? '' : `: ${down.join(', ')}`;
  const show = (
    <Button small href={href(['cluster'])}>
      See what to do
    </Button>
  );
  return (
    <div class="page banner">
      <Notice
        tone="warning"
        title={`${counted(down.length, 'node is', 'nodes are')} down${names}`}
        actions={show}
      />
    </div>
  );
}
