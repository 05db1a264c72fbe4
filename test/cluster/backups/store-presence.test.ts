import { expect, test } from 'vitest';
import { numberedName } from '../../../src/cluster/backups/format.ts';
import { MemoryStore } from '../../../src/cluster/backups/memory-store.ts';
import { isPresent, presenceOf } from '../../../src/cluster/backups/store-presence.ts';
import { NODE_CODEC } from '../../../src/platform/object-store/index.ts';
import { type ClusterMap, EMPTY_MAP } from '../../../src/state/controller/index.ts';

const claim = (number: number) => `claims/ours/${numberedName(number, '0123abcd')}`;
const probes = (...nodes: string[]) => nodes.map((node) => `nodes/ours/of-${node}`);
const [HEAD, MANIFEST] = ['archives/current/heads/1', 'catalogue/backup'];

/** A map with only the members that the decision reads. A node `a.2` runs on the host `a`. */
function mapOf(nodes: readonly string[], { hasFound = false, isLoading = false } = {}): ClusterMap {
  const found = hasFound ? numberedName(5, '0123abcd') : undefined;
  const loading = {
    id: 1,
    spec: { name: 't' },
    status: 'CREATING',
    shards: [],
    restore: { loaded: [] },
  };
  const members: object = {
    clusterId: 'ours',
    nodes: nodes.map((name) => ({ name, host: name[0], incarnation: `of-${name}` })),
    tables: isLoading ? [loading] : [],
    backups: { claim: { id: 'ours', found }, archive: { name: 'current' } },
  };
  return { ...EMPTY_MAP, ...members };
}

const HOSTS = ['a', 'a.2', 'b', 'c'];
const FOUND = mapOf(HOSTS, { hasFound: true });
const [NEW, NEW_SINGLE] = [mapOf(HOSTS), mapOf(['a', 'a.2'])];
const LOADING = mapOf(HOSTS, { isLoading: true });
const LOADING_SINGLE = mapOf(['a'], { isLoading: true });

// biome-ignore format: a table
const CASES: readonly (readonly [string, ClusterMap, readonly string[], string])[] = [
  ['the file of the claim that was found', FOUND, [claim(5)], 'found-claim'],
  ['two later files of the claim', FOUND, [claim(6), claim(7)], 'two-later-claims'],
  ['one later file and a head', FOUND, [claim(6), HEAD], 'later-claim-and-root'],
  ['one later file and a manifest', FOUND, [claim(6), MANIFEST], 'later-claim-and-root'],
  ['one later file, which may have been written to the mount point', FOUND, [claim(6)], 'absent'],
  ['one later file and the head of another archive', FOUND, [claim(6), 'archives/old/heads/1'], 'absent'],
  ['one later file and a temporary one', FOUND, [claim(6), `${claim(7)}.tmp`], 'absent'],
  ['only earlier files of the claim, as after a rollback', FOUND, [claim(3), claim(4), HEAD, MANIFEST], 'absent'],
  ['everything but the claim that was found', FOUND, [HEAD, MANIFEST, 'claims/theirs/1', ...probes(...HOSTS)], 'absent'],
  ['nothing, after the claim was found', FOUND, [], 'absent'],
  ['nothing, after a single host has found the claim', mapOf(['a'], { hasFound: true }), [], 'absent'],

  ['a backup, before a claim is found', NEW, [MANIFEST], 'in-use'],
  ['an archive, before a claim is found', NEW, [HEAD], 'in-use'],
  ["another cluster's claim", NEW, ['claims/theirs/1'], 'in-use'],
  ['only the first file of the claim', NEW, [claim(1)], 'absent'],
  ['only the first file of the claim of a single host', LOADING_SINGLE, [claim(1)], 'in-use'],
  ['the probes of most hosts', NEW, probes('a', 'b'), 'shared'],
  ['the probes of one host with two processes', NEW, probes('a', 'a.2'), 'absent'],
  ['the probes of half the hosts', mapOf([...'abcd']), probes('a', 'b'), 'absent'],
  ['the probes of former nodes', NEW, probes('a', 'x', 'y'), 'absent'],
  ['nothing, before a claim is found', NEW, [], 'absent'],
  ['nothing, for a single host', NEW_SINGLE, [], 'shared'],

  ['the probes of all hosts, but nothing of a table that is being loaded', LOADING, probes(...HOSTS), 'absent'],
  ['the probes of most hosts and the request of an import', LOADING, [...probes('a', 'b'), 'transfers/1'], 'shared'],
  ['only the request of an import', LOADING, ['transfers/1'], 'absent'],
  ['nothing, while a single host loads a table', LOADING_SINGLE, [], 'absent'],
];

test.each(CASES)('[P21] a store that has %s', async (_, map, names, presence) => {
  const store = new MemoryStore(NODE_CODEC);
  for (const name of names) await store.put(name, new Uint8Array(1));
  expect(await isPresent(store, map)).toBe(presence !== 'absent');
  expect(await presenceOf(store, map)).toBe(presence);
});
