import { toHex } from '../../../base/bytes/index.ts';
import { type FeatureLevel, FLOOR_LEVEL, NEWEST_LEVEL } from '../../../base/levels/index.ts';
import { type Disk, DiskError, type Random } from '../../../base/ports/index.ts';
import type { NodeRecord, ReplicationFactor } from '../../../state/controller/index.ts';
import { foreignNames } from './fresh-volume.ts';
import {
  copyFileName,
  lostText,
  readRecord,
  repairRecord,
  writeRecord,
  writeWithCopy,
} from './small-file.ts';
import { StartError } from './start-error.ts';

const IDENTITY_FILE = 'identity';
const CLUSTER_FILE = 'cluster';
/** Names that may be in the directory before it has an identity: the lock, and an identity file that a crash left unfinished. */
const OWN_FROM_THE_START: readonly string[] = [`${IDENTITY_FILE}.new`, 'lock', 'locks'];
/** Names that are only in a directory that once had an identity. */
const OWN_AFTERWARDS: readonly string[] = [
  CLUSTER_FILE,
  'replicas',
  'replicas.changes',
  'quarantine',
  'log',
  'engine',
];
/**
 * The format of level 1, which a directory has until it belongs to a cluster. Each level has the next number, so that a build that
 * does not know the level of the cluster refuses the directory (V4).
 */
const FIRST_FORMAT = 7;

/** The identity of a data directory. Name and incarnation never change; the format rises with the level of the cluster (R7, V4). */
export interface Identity {
  readonly format: number;
  readonly name: string;
  readonly incarnation: string;
}

/**
 * A node's durable record of its cluster. It is written once: when the cluster is formed, with the same content on each first node
 * (C7), or when the node joins.
 */
export interface ClusterRecord {
  readonly clusterId: string;
  /** The first nodes, in the order of `--initial-cluster`. A node that joined has the nodes of the map at that time instead. */
  readonly nodes: readonly NodeRecord[];
  /** How many data groups the controller creates at first. The default is one for each node. */
  readonly groups?: number;
  /** The number of replicas with which the cluster was formed, unless it is the default. */
  readonly replicas?: ReplicationFactor;
}

/** Runs a step that writes the first files of a node. If the disk is full, it rejects with a {@link StartError} of one line (L4). */
export async function refusingFullDisk<T>(begin: () => Promise<T>): Promise<T> {
  try {
    return await begin();
  } catch (error) {
    if (!(error instanceof DiskError && error.code === 'full')) throw error;
    throw new StartError(`there is no room on the disk for a node to begin: ${error.message}`);
  }
}

/** Rejects with {@link StartError} if the directory is neither empty nor a node's. Changes nothing. */
export async function refuseForeign(disk: Disk): Promise<void> {
  if ((await readRecord(disk, IDENTITY_FILE)) !== undefined) return;
  const foreign = foreignNames(await disk.list('')).filter(
    (entry) => !OWN_FROM_THE_START.includes(entry),
  );
  if (foreign.some((entry) => OWN_AFTERWARDS.includes(entry))) {
    throw new StartError(lostText(IDENTITY_FILE));
  }
  if (foreign.length > 0) {
    throw new StartError(
      `the data directory is not empty and not Flotilla's: it holds ${foreign[0]}`,
    );
  }
}

export async function readIdentity(disk: Disk): Promise<Identity | undefined> {
  return (await readRecord(disk, IDENTITY_FILE)) as Identity | undefined;
}

/** Returns the identity of the directory. An empty directory gets a new one. */
export async function openIdentity(
  disk: Disk,
  random: Random,
  name: string,
  levelMax = NEWEST_LEVEL,
): Promise<Identity> {
  if (levelMax < FLOOR_LEVEL) {
    throw new StartError(
      `--max-level must be at least ${FLOOR_LEVEL}, the level of the previous release: there is no way back to an earlier one`,
    );
  }
  const found = await readIdentity(disk);
  if (found) {
    const level = levelOf(found);
    if (found.format < FIRST_FORMAT || level > NEWEST_LEVEL) {
      throw new StartError(
        `the data directory has format ${found.format}, which is not known here`,
      );
    }
    if (level > levelMax) {
      throw new StartError(
        `the data directory is of a cluster with level ${level}, which --max-level ${levelMax} excludes: levels only rise`,
      );
    }
    if (found.name !== name) {
      throw new StartError(`the data directory belongs to node ${found.name}, not to ${name}`);
    }
    return found;
  }
  await refuseForeign(disk);
  const identity: Identity = { format: FIRST_FORMAT, name, incarnation: randomId(random) };
  await refusingFullDisk(() => writeRecord(disk, IDENTITY_FILE, identity));
  return identity;
}

export function levelOf({ format }: Identity): FeatureLevel {
  return format - FIRST_FORMAT + 1;
}

/** Records the level in the identity. When this resolves, builds that do not know the level refuse the directory. */
export async function writeIdentity(
  disk: Disk,
  identity: Identity,
  level: FeatureLevel,
): Promise<Identity> {
  const next = { ...identity, format: FIRST_FORMAT + level - 1 };
  await writeRecord(disk, IDENTITY_FILE, next);
  // If there is no copy yet, the next start writes it, because the copy also says that the log and the quarantine record exist.
  if (await isComplete(disk)) await completeIdentity(disk);
  return next;
}

/**
 * Whether the copy of the identity exists. A start writes it after everything else, so that it proves that the log has a batch and that
 * there is a quarantine record. If one of these is missing later, it was lost. The level 1 build did not write the copy, and its directories
 * may lack it without any loss.
 */
export function isComplete(disk: Disk): Promise<boolean> {
  return disk.exists(copyFileName(IDENTITY_FILE));
}

/** Writes or repairs the copy of the identity. Resolves with true if the identity file itself was lost. */
export function completeIdentity(disk: Disk): Promise<boolean> {
  return repairRecord(disk, IDENTITY_FILE);
}

export async function readCluster(disk: Disk): Promise<ClusterRecord | undefined> {
  return (await readRecord(disk, CLUSTER_FILE)) as ClusterRecord | undefined;
}

export function writeCluster(disk: Disk, record: ClusterRecord): Promise<void> {
  return refusingFullDisk(() => writeWithCopy(disk, CLUSTER_FILE, record));
}

/** Does the same for the record of the cluster. */
export function completeCluster(disk: Disk): Promise<boolean> {
  return repairRecord(disk, CLUSTER_FILE);
}

/** Returns 16 random hex digits. They are never all zero, because that stands for no cluster. */
export function randomId(random: Random): string {
  const bytes = new Uint8Array(8);
  do random.fill(bytes);
  while (bytes.every((byte) => byte === 0));
  return toHex(bytes);
}
