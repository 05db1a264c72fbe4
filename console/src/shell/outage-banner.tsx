import type { ClusterStatus } from '../../../src/cluster/node/index.ts';
import { hasMajority } from '../../../src/cluster/node/portable.ts';
import { admin } from '../api/index.ts';
import { usePoll } from '../cluster/poll.ts';
import { counted } from '../format.ts';
import { href } from '../router.ts';
import { Button, Notice } from '../ui/index.ts';

const REFRESH_MS = 10_000;
/** The status grows with the nodes, so that a large cluster is asked less often. */
const REFRESH_MS_PER_NODE = 250;
const NAMES_MAX = 3;

/** Tells the screens of the data that nodes are down or full. It is empty while all are well, and for a key that may not read the status. */
export function OutageBanner() {
  const { data, error } = usePoll(
    (signal) =>
      admin<ClusterStatus>('GET', '/_flotilla/status?limit=0&brief=true', undefined, { signal }),
    (last) => Math.max(REFRESH_MS, REFRESH_MS_PER_NODE * (last?.nodes.length ?? 0)),
  );
  const trouble = data && error === undefined && troubleOf(data);
  if (!trouble) return null;
  const show = (
    <Button small href={href(['cluster'])}>
      See what to do
    </Button>
  );
  return (
    <div class="page banner">
      <Notice tone={trouble.tone} title={trouble.title} actions={show} />
    </div>
  );
}

/** The worst that the status shows. It is `bad` if requests fail. */
function troubleOf({ nodes, groups }: ClusterStatus) {
  const down = nodes.filter(({ state }) => state === 'down').map(({ name }) => name);
  const names = down.length > NAMES_MAX ? '' : `: ${down.join(', ')}`;
  const outage = `${counted(down.length, 'node is', 'nodes are')} down${names}`;
  const full = nodes.filter(({ diskFull }) => diskFull).length;
  if (down.length > 0 && !groups.every(hasMajority))
    return {
      tone: 'bad',
      title: `Some groups have no majority, and take no writes. ${outage}`,
    } as const;
  if (full > 0)
    return {
      tone: 'bad',
      title: counted(full, 'node has a full disk', 'nodes have full disks'),
    } as const;
  return down.length > 0 && ({ tone: 'warning', title: outage } as const);
}
