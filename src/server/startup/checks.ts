import { isUnspecified } from '../../base/addresses/index.ts';
import type { Listener } from '../../base/ports/index.ts';
import { readCluster, StartError } from '../../cluster/node/index.ts';
import {
  isThere,
  makeDirectories,
  nodeDisk,
  nodeNetwork,
  openFilesMax,
} from '../../platform/system/index.ts';
import { DEFAULT_LIMITS } from '../http/index.ts';
import { advertisedAddress } from './advertised.ts';
import { ADMINISTRATORS_MAX } from './listeners.ts';
import type { ServerOptions } from './options.ts';
import { notUsable } from './storage.ts';
import { cannotListen } from './system-errors.ts';

// Everything that is checked before the data directory is opened.

/**
 * Files that are kept for the log, the engine, snapshots, other nodes, and a listener for
 * administration.
 */
const FILES_RESERVED = 256;
const FILES_LEAST = 512;

/**
 * Checks that the options say how an empty node gets into a cluster. A member needs none of them.
 * `isOfMember` says that another process of the host is in a cluster.
 */
export async function checkClusterOptions(
  options: Pick<
    ServerOptions,
    'name' | 'peer' | 'directory' | 'initialCluster' | 'join' | 'replaceSelf' | 'advertised'
  >,
  isOfMember = false,
): Promise<void> {
  const { name, directory, initialCluster, join = [] } = options;
  const peer = advertisedAddress(options, options.peer);
  if (isUnspecified(peer)) {
    throw new StartError(
      `other nodes cannot reach this one at ${peer}: give --peer an address of this machine, or add --advertise-peer`,
    );
  }
  if (isOfMember || (directory !== undefined && (await isOfCluster(directory)))) return;
  if (initialCluster.length === 0 && join.length === 0) {
    throw new StartError(
      'a node that belongs to no cluster yet needs --initial-cluster, to form one, or --join',
    );
  }
  if (initialCluster.length === 0) {
    if (join.some((address) => address !== peer && address !== options.peer)) return;
    throw new StartError(`--join has only the address of this node, ${peer}: name other nodes`);
  }
  // With these options, a node that the list does not have at its address can still join.
  if (join.length > 0 || options.replaceSelf) return;
  const self = initialCluster.find((entry) => entry.name === name);
  if (!self) {
    throw new StartError(
      `--initial-cluster does not name this node, ${name}: to enter a running cluster, add --join`,
    );
  }
  if (self.address !== peer) {
    const flag = peer === options.peer ? '--peer' : '--advertise-peer';
    throw new StartError(
      `--initial-cluster has ${name} at ${self.address}, and ${flag} is ${peer}`,
    );
  }
}

/**
 * Whether the directory is that of a member of a cluster. Changes nothing, and the directory need
 * not exist.
 */
export async function isOfCluster(directory: string): Promise<boolean> {
  try {
    if (!isThere(directory)) return false;
    // Throws if the path is not a directory.
    makeDirectories(directory);
    return (await readCluster(nodeDisk(directory))) !== undefined;
  } catch (error) {
    throw notUsable(directory, error);
  }
}

/**
 * The number of connections that clients may have at a time. It leaves enough files for everything
 * that keeps the node alive. A message is logged if it is lower than the default.
 */
export function connectionsMax({ notice }: ServerOptions): number {
  const files = openFilesMax();
  if (files < FILES_LEAST) {
    throw new StartError(
      `this process may open ${files} files, and at least ${FILES_LEAST} are needed (ulimit -n)`,
    );
  }
  const { connections } = DEFAULT_LIMITS;
  const left = files - FILES_RESERVED;
  if (left >= connections) return connections;
  notice(
    `clients may have ${left} connections at a time, and not ${connections}: this process may open ${files} files (ulimit -n)`,
  );
  return left;
}

/**
 * The connections that may wait in a supervisor for its processes, at each port. It accepts them faster than those take them, so that it
 * needs room for as many as they may have. It keeps the files with which it starts a process again.
 */
export function waitingConnectionsMax(processes: number): Record<'api' | 'admin', number> {
  const files = Math.max(FILES_LEAST, openFilesMax()) - FILES_RESERVED;
  const admin = Math.min(processes * ADMINISTRATORS_MAX, files >> 2);
  return { api: Math.min(processes * DEFAULT_LIMITS.connections, files - admin), admin };
}

/**
 * Listens on all addresses for a moment, because an address that is in use, or that two options
 * have, is the most common mistake.
 */
export async function checkAddresses(addresses: readonly (string | undefined)[]): Promise<void> {
  const listeners: Listener[] = [];
  try {
    for (const address of addresses) {
      if (address !== undefined) listeners.push(await tryToListen(address));
    }
  } finally {
    await Promise.all(listeners.map((listener) => listener.close()));
  }
}

async function tryToListen(address: string): Promise<Listener> {
  try {
    return await nodeNetwork.listen(address, (connection) => {
      connection.close();
      return { onOpen: () => {}, onData: () => {}, onClose: () => {} };
    });
  } catch (error) {
    throw cannotListen(address, error);
  }
}
