import { supports } from '../../../base/levels/index.ts';
import { type BucketObject, StoreError } from '../../../base/ports/index.ts';
import { countHosts, type NodeRecord } from '../../../state/controller/index.ts';
import { type Backups, isBackupFailure, NamedBucket, TransferError } from '../../backups/index.ts';
import { JobBase } from '../job-base.ts';
import type { BucketQuestion, BucketView } from '../local-node.ts';
import { ABSENCE_MS } from './share-leases.ts';

// A bucket belongs to its users, and cannot hold a claim as the backup store does. A node learns from the others whether it sees the bucket
// that they see (P21).

const POLL_MS = 2_000;

interface Answer {
  readonly node: NodeRecord;
  readonly view: BucketView;
}

/** The response to another node's question. */
export async function viewOf(
  backups: Backups,
  { bucket: name, prefix }: BucketQuestion,
): Promise<BucketView> {
  const bucket = backups.hasStore && NamedBucket.find(backups, name);
  if (!(bucket instanceof NamedBucket)) return 'refused';
  try {
    const found = await bucket.objects(prefix);
    return { objects: withData(found).length, version: found[0]?.version };
  } catch (error) {
    if (error instanceof TransferError) return 'refused';
    if (isBackupFailure(error)) return 'failed';
    throw error;
  }
}

/** Methods reject with `StoreError` if this node's view does not count. Below the level of `bucket-views`, no other node is asked. */
export class BucketAgreement extends JobBase {
  /**
   * The objects of an import, in the order in which their rows count. A listing counts only if no other node finds more. An empty one also
   * needs the word of every node, or of most hosts once the others have been silent for as long as a restart may take. `onWait` is called
   * meanwhile with the reason.
   */
  async objects(
    bucket: NamedBucket,
    prefix: string,
    onWait: (reason: string) => Promise<void>,
  ): Promise<BucketObject[]> {
    const { clock, runner } = this.context;
    const list = async () => withData(await bucket.objects(prefix));
    for (const until = clock.monotonic() + ABSENCE_MS; ; await runner.pause(POLL_MS)) {
      let own = await list();
      if (own.length === 0) await bucket.checkExists();
      if (!(own.length === 0 ? bucket.isConfigured : bucket.isMount)) return own;
      const answers = await this.#ask(bucket, prefix);
      const withMore = () =>
        answers.filter(({ view }) => typeof view === 'object' && view.objects > own.length);
      // Objects may have been added in between.
      if (withMore().length > 0) own = await list();
      if (withMore().length > 0)
        throw new StoreError(
          `the bucket ${bucket.name} lacks objects that it has on ${namesOf(withMore())}: it is another one, or is not mounted`,
        );
      const silent = answers.filter(({ view }) => view === 'failed');
      // As in DynamoDB, a prefix without objects gives an empty table.
      if (own.length > 0 || silent.length === 0) return own;
      const reason = `the bucket ${bucket.name} has no object with the prefix, and ${namesOf(silent)} has not confirmed that`;
      if (clock.monotonic() < until) await onWait(reason);
      else if (this.#isMajority(answers, (view) => view !== 'failed')) return own;
      else throw new StoreError(reason);
    }
  }

  /** Makes sure that most hosts see an object that this node has written. Its version tells it from a copy in a mount point. */
  async checkShared(bucket: NamedBucket, { key, version }: BucketObject): Promise<void> {
    const answers = await this.#ask(bucket, key);
    const isSame = (view: BucketView) => typeof view === 'object' && view.version === version;
    if (this.#isMajority(answers, isSame)) return;
    const others = answers.filter(({ view }) => !isSame(view));
    throw new StoreError(
      `the bucket ${bucket.name} is not the one that ${namesOf(others)} can see: it is not mounted on all nodes, or is not shared`,
    );
  }

  async #ask({ name: bucket }: NamedBucket, prefix: string): Promise<Answer[]> {
    const { map, record, bucketViews } = this.node;
    if (!supports(map.level, 'bucket-views')) return [];
    const others = map.nodes.filter(({ name }) => name !== record.name);
    return Promise.all(
      others.map(async (node) => ({
        node,
        view: await bucketViews.ask(node.name, { bucket, prefix }),
      })),
    );
  }

  /** This node agrees with itself, and nodes without the bucket have no say. */
  #isMajority(answers: readonly Answer[], agrees: (view: BucketView) => boolean): boolean {
    const hostsOf = (some: readonly Answer[]) =>
      countHosts([this.node.record, ...some.map(({ node }) => node)]);
    const voting = answers.filter(({ view }) => view !== 'refused');
    return 2 * hostsOf(voting.filter(({ view }) => agrees(view))) > hostsOf(voting);
  }
}

/** Empty objects represent folders, and are not valid gzip. */
function withData(objects: readonly BucketObject[]): BucketObject[] {
  return objects.filter(({ bytes }) => bytes > 0);
}

function namesOf(answers: readonly Answer[]): string {
  return answers.map(({ node }) => node.name).join(', ');
}
