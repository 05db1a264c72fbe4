/** MongoDB through its driver for Node.js. */

import type { ChildProcess } from 'node:child_process';
import { existsSync } from 'node:fs';
import { createRequire } from 'node:module';
import { join } from 'node:path';
import { checkNeeds, MONGOD } from '../harness/needs.ts';
import { run } from '../harness/processes.ts';
import { launchMongoDb, REPLICA_SET } from './mongodb.ts';
import { until } from './system.ts';

const DRIVER = 'mongodb@6.22.0';

/** The parts of the driver that are used here. */
interface Driver {
  readonly MongoClient: new (url: string) => MongoClient;
}

export interface MongoClient {
  db(name: string): { command<Answer>(command: object): Promise<Answer> };
  close(): Promise<void>;
}

/** The project does not depend on the driver, so that the first run installs it. */
async function loadDriver(): Promise<Driver> {
  const prefix = join(import.meta.dirname, '..', '..', 'node_modules', '.cache', DRIVER);
  const path = join(prefix, 'node_modules', 'mongodb');
  const quiet = ['--no-audit', '--no-fund', '--ignore-scripts'];
  if (!existsSync(path)) await run('npm', ['install', '--prefix', prefix, ...quiet, DRIVER]);
  return createRequire(import.meta.url)(path) as Driver;
}

export const hostOf = (port: number) => `127.0.0.1:${port}`;

/** The address of one member, whatever its role is. */
export const urlOf = (port: number) => `mongodb://${hostOf(port)}/?directConnection=true`;

export async function connectTo(port: number): Promise<MongoClient> {
  const { MongoClient } = await loadDriver();
  return new MongoClient(urlOf(port));
}

/** Starts three members. `first` is connected to the primary. */
export async function startReplicaSet(
  directory: string,
  firstPort: number,
): Promise<{ nodes: ChildProcess[]; ports: number[]; first: MongoClient }> {
  checkNeeds([MONGOD]);
  const { nodes, ports } = launchMongoDb({ directory }, firstPort);
  const first = await connectTo(firstPort + 1);
  const admin = first.db('admin');
  // Only the first member can lead, so that it is the one to be asked and measured.
  const members = ports
    .map(hostOf)
    .map((host, _id) => ({ _id, host, priority: _id === 0 ? 1 : 0 }));
  await until('MongoDB has a replica set', async () => {
    await admin.command({ replSetInitiate: { _id: REPLICA_SET, members } });
    return true;
  });
  await until('MongoDB has a primary', async () => {
    // This saves the election timeout of ten seconds.
    await admin.command({ replSetStepUp: 1 }).catch(() => {});
    return (await admin.command<{ isWritablePrimary: boolean }>({ hello: 1 })).isWritablePrimary;
  });
  return { nodes, ports, first };
}
