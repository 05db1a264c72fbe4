/**
 * `npm run soak -- SCENARIO` shows that the database keeps its promises in restarts, overload and long runs, and when nodes were down. It
 * runs real processes on this machine's disk. At the end it prints a list of verdicts. The exit code is 1 if one of them is missed.
 */

import { cpus } from 'node:os';
import { releasedTree } from '../../test/support/released.ts';
import { away } from './away.ts';
import { background } from './background.ts';
import { backup, storeOf } from './backup.ts';
import { bursts } from './bursts.ts';
import { catchUp, catchUpArguments } from './catch-up.ts';
import { endurance } from './endurance/endurance.ts';
import { expiry } from './expiry.ts';
import { GROW_ARGUMENTS, grow } from './grow.ts';
import { HOSTS_ARGUMENTS, HOSTS_SHAPE, hosts } from './hosts.ts';
import { idle } from './idle.ts';
import { large } from './large/large.ts';
import { largeItems } from './large-items.ts';
import { neighbours } from './neighbours/neighbours.ts';
import { readOptions, type Scenario } from './options.ts';
import { overload } from './overload.ts';
import { RACES_ARGUMENTS, races } from './races.ts';
import { reconnect } from './reconnect.ts';
import { regions } from './regions/regions.ts';
import { upgradeReplica } from './regions/upgrade-replica.ts';
import { restart } from './restart.ts';
import { rolling } from './rolling.ts';
import { shardMove } from './shard-move.ts';
import { sickNode } from './sick-node/sick-node.ts';
import { Stage } from './stage.ts';
import { steady } from './steady.ts';
import { storm } from './storm.ts';
import { transactionsUnderFaults } from './transactions/faults.ts';
import { hotItem } from './transactions/hot-item.ts';
import { upgrade } from './upgrade.ts';
import { worlds } from './worlds.ts';

const PLAYS: Readonly<
  Record<
    Exclude<Scenario, 'transactions' | 'neighbours' | 'regions' | 'sick-node' | 'endurance'>,
    (stage: Stage) => Promise<void>
  >
> = {
  'catch-up': catchUp,
  restart,
  idle,
  expiry,
  backup,
  background,
  steady,
  overload,
  storm,
  bursts,
  reconnect,
  'shard-move': shardMove,
  grow,
  hosts,
  upgrade,
  'upgrade-replica': upgradeReplica,
  away,
  large,
  'large-items': largeItems,
  rolling,
  'hot-item': hotItem,
  races,
};

const isSimulation = process.argv.some((argument) => /^--(hours|seeds)\b/.test(argument));
if (isSimulation) process.exit((await worlds()) ? 0 : 1);

const options = readOptions();
if (process.platform !== 'linux') throw new Error('the figures of processes are read from /proc');
const machine = `${cpus().length} cores (${cpus()[0]?.model}), Node ${process.version}`;
if (options.scenario === 'neighbours') {
  console.log(`soak neighbours: ${machine}`);
  process.exit((await neighbours(options)) ? 0 : 1);
}
if (options.scenario === 'regions') process.exit((await regions(options, machine)) ? 0 : 1);
if (options.scenario === 'sick-node') process.exit((await sickNode(options, machine)) ? 0 : 1);
if (options.scenario === 'endurance') process.exit((await endurance(options, machine)) ? 0 : 1);
console.log(`soak ${options.scenario}: ${options.valueBytes}-byte values, ${machine}`);
if (options.scenario === 'transactions')
  process.exit((await transactionsUnderFaults(options)) ? 0 : 1);
const WITH_STORE = ['--backup-store', storeOf(options)];
const NODE_ARGUMENTS: Partial<Record<Scenario, readonly string[]>> = {
  'catch-up': catchUpArguments(options),
  backup: WITH_STORE,
  background: WITH_STORE,
  grow: GROW_ARGUMENTS,
  hosts: HOSTS_ARGUMENTS,
  races: RACES_ARGUMENTS,
};
const tree = options.scenario.startsWith('upgrade') ? releasedTree(options.release) : options.tree;
const shape = options.scenario === 'hosts' ? HOSTS_SHAPE : undefined;
const stage = await Stage.set(options, NODE_ARGUMENTS[options.scenario], tree, shape);
await PLAYS[options.scenario](stage);
process.exit(stage.verdicts.print() ? 0 : 1);
