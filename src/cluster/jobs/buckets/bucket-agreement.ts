import { type BucketObject, StoreError } from '../../../base/ports/index.ts';
import { countHosts, type NodeRecord } from '../../../state/controller/index.ts';
import { type Backups, isBackupFailure, NamedBucket, TransferError } from '../../backups/index.ts';
import type { BucketQuestion, BucketView } from '../../node/index.ts';
import { JobBase } from '../job-base.ts';
import { ABSENCE_MS } from './share-leases.ts';

// A bucket belongs to its users, and cannot hold a claim as the backup store does. A node learns from the others whether it sees the bucket
// that they see (P21).

const POLL_MS = 2_000;

interface Answer {
  readonly node: NodeRecord;
  readonly view: BucketView;
}

/** The response to another node's question. */
export async function readBucketView(
  backups: Backups,
  { bucket: name, prefix, countMax }: BucketQuestion,
): Promise<BucketView> {
  const bucket = backups.hasStore && NamedBucket.find(backups, name);
  if (!(bucket instanceof NamedBucket)) return 'no-bucket';
  try {
    return await bucket.count(prefix, countMax);
  } catch (error) {
    if (error instanceof TransferError) return { code: error.code, message: error.message };
    if (isBackupFailure(error)) return 'failed';
    throw error;
  }
}

/** Methods reject with `StoreError` if this node's view does not count. Below the level of `bucket-views`, no other node is asked. */
export class BucketAgreement extends JobBase {
  /**
   * The objects of an import, in the order in which their rows count. A listing counts only if no other node finds more. An empty one also
   * needs the word of every node, or of most hosts once the others have been down for as long as a restart may take. `onWait` is called
   * meanwhile with the reason. Rejects with `TransferError` if a node is refused a directory that is empty here.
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
      const answers = await this.#ask(bucket, prefix, own.length + 1);
      const withMore = () =>
        answers.filter(({ view }) => isListing(view) && view.objects > own.length);
      // Objects may have been added in between.
      if (withMore().length > 0) own = await list();
      if (withMore().length > 0)
        throw new StoreError(
          `the bucket ${bucket.name} lacks objects that it has on ${namesOf(withMore())}: it is another one, or is not mounted`,
        );
      if (own.length > 0) return own;
      // An empty mount point has nothing to refuse, so that the node which is refused is the one that has the bucket.
      const refusal = answers.map(({ view }) => view).find(isRefusal);
      if (refusal && bucket.isMount) throw new TransferError(refusal.code, refusal.message);
      const silent = answers.filter(({ view }) => view === 'failed');
      // As in DynamoDB, a prefix without objects gives an empty table.
      if (silent.length === 0) return noObjects(bucket);
      // The only node that has the directory may be the one whose listing is slow.
      const isSlow =
        bucket.isMount && silent.some(({ node }) => this.node.levelOf(node.name) !== undefined);
      const reason = `the bucket ${bucket.name} has no object with the prefix, and ${namesOf(silent)} has not confirmed that`;
      if (clock.monotonic() < until) await onWait(reason);
      else if (!isSlow && this.#isMajority(answers, isListing)) return noObjects(bucket);
      else throw new StoreError(reason);
    }
  }

  /** Makes sure that most hosts see an object that this node has written. Its version tells it from a copy in a mount point. */
  async checkShared(bucket: NamedBucket, { key, version }: BucketObject): Promise<void> {
    const answers = await this.#ask(bucket, key, 1);
    const isSame = (view: BucketView) => isListing(view) && view.version === version;
    if (this.#isMajority(answers, isSame)) return;
    const others = answers.filter(({ view }) => !isSame(view));
    throw new StoreError(
      `the bucket ${bucket.name} is not the one that ${namesOf(others)} can see: it is not mounted on all nodes, or is not shared`,
    );
  }

  async #ask({ name: bucket }: NamedBucket, prefix: string, countMax: number): Promise<Answer[]> {
    const { map, record, bucketViews } = this.node;
    const others = map.nodes.filter(({ name }) => name !== record.name);
    return Promise.all(
      others.map(async (node) => ({
        node,
        view: await bucketViews.ask(node.name, { bucket, prefix, countMax }),
      })),
    );
  }

  /** This node agrees with itself, and nodes without access to the bucket have no say. */
  #isMajority(answers: readonly Answer[], agrees: (view: BucketView) => boolean): boolean {
    const hostsOf = (some: readonly Answer[]) =>
      countHosts([this.node.record, ...some.map(({ node }) => node)]);
    const voting = answers.filter(({ view }) => view !== 'no-bucket' && !isRefusal(view));
    return 2 * hostsOf(voting.filter(({ view }) => agrees(view))) > hostsOf(voting);
  }
}

/** A directory without any file may be a mount point that no node has mounted. */
async function noObjects(bucket: NamedBucket): Promise<BucketObject[]> {
  if (bucket.isMount && (await bucket.objects('', 1)).length === 0)
    throw new TransferError(
      'S3NoSuchBucket',
      `The directory of the bucket ${bucket.name} is empty on all nodes: is it mounted?`,
    );
  return [];
}

function isListing(view: BucketView): view is Extract<BucketView, { objects: number }> {
  return typeof view === 'object' && 'objects' in view;
}

function isRefusal(view: BucketView): view is Extract<BucketView, { code: string }> {
  return typeof view === 'object' && 'code' in view;
}

/** Empty objects represent folders, and are not valid gzip. */
function withData(objects: readonly BucketObject[]): BucketObject[] {
  return objects.filter(({ bytes }) => bytes > 0);
}

function namesOf(answers: readonly Answer[]): string {
  return answers.map(({ node }) => node.name).join(', ');
}
