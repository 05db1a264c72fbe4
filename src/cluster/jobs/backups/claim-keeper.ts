import { StoreError, wait } from '../../../base/ports/index.ts';
import type { ClusterMap, Command, StoreClaim } from '../../../state/controller/index.ts';
import { claimOf, isSameDirectory } from '../../../state/controller/index.ts';
import {
  Catalogue,
  claimFolder,
  Folder,
  isPresent,
  mayAdopt,
  numberedName,
  numberOfName,
  presenceOfClaim,
  randomHex,
  STORE_ABSENT,
  type StoreAccess,
} from '../../backups/index.ts';
import type { JobContext } from '../job-context.ts';
import type { LocalNode } from '../local-node.ts';

/** A claim that is in use gets a new file after this many intervals of the archive. A store that lacks the claim is waited for as long. */
const RENEWAL_INTERVALS = 6;
/** How long a leader whose directory is a copy waits for the other nodes to report whether theirs are copies too. */
const ANNOUNCE_MS = 10_000;
const POLL_MS = 100;
/** A claim that starts over skips to a multiple of this number, so that its files differ from those that continue the former claim. */
const ERA = 10_000_000;

const OTHER_WRITER =
  'the backup store has later files of this cluster than its nodes know: their data directories are older copies or clones';
const ALL_COPIED = 'the data directories of all running nodes are copies';

type ClaimReset = NonNullable<Command<'claim-store'>['anew']>;
type Context = Omit<JobContext, 'runner' | 'claim'>;

/**
 * Keeps the cluster's claim in the backup store (P19). On the controller's leader, all work that writes heads or manifests, or deletes
 * anything, calls {@link check} first. A copy of the cluster thereby leaves the files to the original, and a store that was exchanged is not
 * mistaken for the old one. One instance serves all jobs of a node.
 */
export class ClaimKeeper {
  readonly #node: LocalNode;
  readonly #context: Context;
  readonly #place: string | undefined;
  /** The file that this leader has added last, and when. */
  #own: { readonly file: string; readonly at: number } | undefined;
  #missingSince: number | undefined;
  #running: Promise<ClusterMap> | undefined;

  /** `place` distinguishes the node's data directory from its copies. */
  constructor(node: LocalNode, context: Context, place: string | undefined) {
    this.#node = node;
    this.#context = context;
    this.#place = place;
  }

  /** Whether the claim needs a check even if no other job requests one: after a start, a leader change, or a failure. */
  isDue(): boolean {
    const { map, leadsController } = this.#node;
    if (!leadsController) [this.#own, this.#missingSince] = [undefined, undefined];
    if (!map.backups || !this.#context.backups.hasStore) return false;
    const { copied, found } = claimOf(map);
    const isOpen = !this.#own || !found || this.#missingSince !== undefined || copied.length > 0;
    return this.#isUnplaced(map) || (leadsController && isOpen);
  }

  async keep(): Promise<void> {
    if (this.#node.leadsController) await this.check();
    else await this.#announce(this.#node.map);
  }

  /**
   * Resolves with a map that is not older than the call, when the files under its id in the store are the cluster's own. Rejects with
   * `StoreError` while the store lacks the claim.
   */
  async check(): Promise<ClusterMap> {
    // A check that has begun earlier may have an older map.
    while (this.#running) await this.#running.catch(() => {});
    this.#running = this.#check().finally(() => {
      this.#running = undefined;
    });
    return this.#running;
  }

  async #check(): Promise<ClusterMap> {
    const { backups, clock, thresholds } = this.#context;
    const before = await backups.map();
    await this.#announce(before);
    const isCopy = await this.#isCopy();
    const { id, found: expected } = claimOf(before);
    const { unguarded } = backups.store;
    const folder = this.#folderOf(id);
    const stored = (await folder.sortedNames()).filter((name) => numberOfName(name) !== undefined);
    const pointer = this.#own ? undefined : before.backups?.archive;
    const highestHead = pointer ? await new Catalogue(this.#access).highestHead(pointer.name) : 0;
    // Whatever this cluster has written is in a map that is read afterwards.
    const map = await backups.map();
    const claim = claimOf(map);
    if (claim.id !== id) return this.#check();

    const head = map.backups?.archive;
    const hasLaterHeads =
      head?.name === pointer?.name && highestHead > 1 + (numberOfName(head?.head ?? '') ?? 0);
    const isOvertaken = hasLaterHeads || stored.some((name) => isForeign(name, claim));
    const isThere =
      expected !== undefined && claim.found !== undefined
        ? (await presenceOfClaim(unguarded, map, stored, expected)) !== 'absent'
        : await isPresent(unguarded, map);
    const mayLeave = !isThere && (await mayAdopt(unguarded, map));
    if (isOvertaken || (isCopy && (isThere || mayLeave))) {
      const next = `${map.clusterId}-${randomHex(backups.client.random, 4)}`;
      return this.#renew(claim, [], { id: next, reason: isCopy ? ALL_COPIED : OTHER_WRITER });
    }
    const now = clock.monotonic();
    const renewalMs = RENEWAL_INTERVALS * thresholds.archiveMs;
    this.#noteAbsence(!isThere);
    if (mayLeave && now - (this.#missingSince ?? now) >= renewalMs)
      return this.#renew(claim, stored, { reason: STORE_ABSENT });
    if (!isThere) throw new StoreError(STORE_ABSENT);

    const own = this.#own;
    if (!own || own.file !== claim.files.at(-1) || claim.copied.length > 0)
      return this.#renew(claim, stored);
    if (!stored.includes(own.file)) await this.#write(folder, own.file, stored);
    else if (!claim.found || now - own.at >= renewalMs) return this.#renew(claim, stored);
    return map;
  }

  /** Has the controller add a file to the claim, and writes it. */
  async #renew(
    claim: StoreClaim,
    stored: readonly string[],
    anew?: ClaimReset,
  ): Promise<ClusterMap> {
    const { backups, clock, events } = this.#context;
    if (!this.#node.leadsController) throw new StoreError('another node leads the controller now');
    const after = claim.files.at(-1);
    const number = anew ? ERA * (eraOf(after ?? '') + 1) : 1 + (numberOfName(after ?? '') ?? 0);
    const file = numberedName(number, randomHex(backups.client.random, 4));
    const found = anew ? undefined : (stored.at(-1) ?? claim.found);
    const request = backups.token();
    const command = {
      kind: 'claim-store',
      request,
      after,
      file,
      found,
      anew,
      time: backups.now(),
    } as const;
    if ((await backups.command(command)).kind !== 'done') return this.#check();
    this.#own = { file, at: clock.monotonic() };
    this.#noteAbsence(false);
    if (anew) {
      this.#node.monitor.backups.gaps++;
      events.record(
        'backups-restarted',
        `${anew.reason}; backups and point-in-time recovery begin anew, and earlier files stay as they are`,
      );
    }
    await this.#write(this.#folderOf(anew?.id ?? claim.id), file, stored);
    return backups.map();
  }

  /** A full store rejects the file, but the work that frees space must continue. The next check retries. */
  async #write(folder: Folder, file: string, stored: readonly string[]): Promise<void> {
    try {
      await folder.putRoot(file, { node: this.#node.record.name });
      // Keeps the newest existing file, in case the store has silently dropped this write.
      for (const name of stored.slice(0, -1)) await folder.delete(name);
    } catch (error) {
      if (!(error instanceof StoreError)) throw error;
    }
  }

  /** The claim is what the guard of the store looks for, so that it is read and written without that guard. */
  get #access(): StoreAccess {
    const { catalogue, store } = this.#context.backups;
    return { ...catalogue.access, store: store.unguarded };
  }

  #folderOf(id: string): Folder {
    return new Folder(this.#access, claimFolder(id));
  }

  #noteAbsence(isAbsent: boolean): void {
    const { backups, clock } = this.#context;
    this.#missingSince = isAbsent ? (this.#missingSince ?? clock.monotonic()) : undefined;
    backups.store.absence = isAbsent ? STORE_ABSENT : undefined;
  }

  #isUnplaced(map: ClusterMap): boolean {
    const known = claimOf(map).places[this.#node.record.incarnation];
    return this.#place !== undefined && !isSameDirectory(known, this.#place);
  }

  async #announce(map: ClusterMap): Promise<void> {
    if (this.#place === undefined || !this.#isUnplaced(map)) return;
    const { backups } = this.#context;
    const { incarnation } = this.#node.record;
    await backups.command({ kind: 'place-directory', incarnation, place: this.#place });
    await backups.map();
  }

  /**
   * Whether all nodes that run do so on copies of their directories. A single node that was moved to another disk does not start a new claim.
   */
  async #isCopy(): Promise<boolean> {
    const { clock, client } = this.#context;
    for (const until = clock.monotonic() + ANNOUNCE_MS; ; await wait(clock, POLL_MS)) {
      const { map, record, isStopped } = this.#node;
      const { places, copied } = claimOf(map);
      if (!copied.includes(record.incarnation) || clock.monotonic() >= until || isStopped)
        return false;
      const isOriginal = ({ name, incarnation }: ClusterMap['nodes'][number]) =>
        incarnation in places &&
        !copied.includes(incarnation) &&
        client.cluster.levelOf(name) !== undefined;
      if (!map.nodes.some(isOriginal)) return true;
    }
  }
}

/** Names that sort before those of the map may be older ones of the cluster itself, unless they continue a claim that it has abandoned. */
function isForeign(name: string, { files, former = [] }: StoreClaim): boolean {
  if (files.includes(name) || former.includes(name)) return false;
  const follows = (other: string) => (numberOfName(name) ?? 0) >= (numberOfName(other) ?? 0);
  return (
    follows(files[0] ?? '') || former.some((one) => eraOf(one) === eraOf(name) && follows(one))
  );
}

function eraOf(name: string): number {
  return Math.floor((numberOfName(name) ?? 0) / ERA);
}
