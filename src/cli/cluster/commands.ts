import { Option } from 'commander';
import { addConnectionFlags } from '../client/connection-flags.ts';
import {
  durationOption,
  hash,
  lazily,
  listOf,
  nodeName,
  repeated,
  replicationFactor,
  wholeNumber,
} from '../options/arguments.ts';
import type { CommandWithExample } from '../options/help.ts';
import { joinGroup, leaveGroups, listGroups } from './groups.ts';
import {
  drainNode,
  forgetNodes,
  limitNodes,
  listNodes,
  preferZone,
  removeNode,
  replicasOfNodes,
  undrainNode,
} from './nodes.ts';
import { listShards, mergeShards, moveShard, reopenShards, splitShard } from './shards.ts';

const ID = wholeNumber(1, 0xffff_ffff);

export function addClusterCommands(program: CommandWithExample): void {
  const nodesCommand = program.command('nodes').description('nodes of the cluster');
  addConnectionFlags(nodesCommand.command('list'))
    .description('list the nodes with their states and numbers of replicas')
    .example('flotilla nodes list')
    .option('--json', 'print JSON')
    .action(listNodes);
  addConnectionFlags(nodesCommand.command('drain'))
    .description('move all replicas of a node, or of all nodes of a host, to the other nodes')
    .example('flotilla nodes drain c --wait')
    .argument('<name>', 'name of the node, or of a host for all its nodes', nodeName)
    .option('--wait', 'show bytes left, rate and estimated time until the node is empty')
    .action(drainNode);
  addConnectionFlags(nodesCommand.command('compact'))
    .description('give free pages back to the file system, and erase the items of deleted tables')
    .example('flotilla nodes compact --dry-run')
    .argument('[names...]', 'names of the nodes or their hosts; by default all', repeated(nodeName))
    .option('--dry-run', 'only print the gain and the room that is needed')
    .addOption(
      new Option('--cancel', 'stop a compaction that another command has begun').conflicts(
        'dryRun',
      ),
    )
    .option('--json', 'print JSON')
    .action(lazily(async () => (await import('./compact.ts')).compactNodes));
  addConnectionFlags(nodesCommand.command('limit'))
    .description(
      'limit the rate at which each node copies, moves and deletes data in the background',
    )
    .example('flotilla nodes limit 50')
    .argument('<MiB/s>', 'the limit, or none', (text) =>
      text === 'none' ? text : wholeNumber(1, 1_000_000)(text),
    )
    .action(limitNodes);
  addConnectionFlags(nodesCommand.command('prefer'))
    .description('let the nodes of one zone lead the groups, as long as they can')
    .example('flotilla nodes prefer east')
    .argument('<zone>', 'the zone, or none')
    .action(preferZone);
  addConnectionFlags(nodesCommand.command('replicas'))
    .description(
      'show or set the number of replicas of each group; five survive the loss of two hosts',
    )
    .example('flotilla nodes replicas 5')
    .argument('[n]', '3 or 5', replicationFactor)
    .option('--json', 'print JSON')
    .action(replicasOfNodes);
  addConnectionFlags(nodesCommand.command('undrain'))
    .description('end the draining of a node, which gets its share of the replicas again')
    .example('flotilla nodes undrain c')
    .argument('<name>', 'name of the node, or of a host for all its nodes', nodeName)
    .action(undrainNode);
  addConnectionFlags(nodesCommand.command('remove'))
    .description('remove a node or a host that holds no replicas any more')
    .example('flotilla nodes remove c')
    .argument('<name>', 'name of the node, or of a host for all its nodes', nodeName)
    .action(removeNode);

  addConnectionFlags(nodesCommand.command('forget'))
    .description(
      'give up nodes or hosts that are lost for good, where groups have lost their majority',
    )
    .example('flotilla nodes forget b c')
    .argument('<names...>', 'names of the nodes or their hosts', repeated(nodeName))
    .option('--lose-data', 'do it; without this option the command only says what would be lost')
    .option('--lose-groups', 'also give up groups of which no replica is left')
    .action(forgetNodes);

  const groups = program.command('groups').description('Raft groups, which hold the shards');
  addConnectionFlags(groups.command('list'))
    .description('list the groups with their leaders, nodes and numbers of shards')
    .example('flotilla groups list')
    .option('--json', 'print JSON')
    .action(listGroups);
  addConnectionFlags(groups.command('join'))
    .description('give a new group, or one that had left, its share of the shards')
    .example('flotilla groups join 4 --nodes a,b,c')
    .argument('<id>', 'number of the group', ID)
    .option(
      '--nodes <list>',
      'nodes that get the replicas of a new group: NAME,NAME,…',
      listOf(nodeName),
    )
    .action(joinGroup);
  addConnectionFlags(groups.command('leave'))
    .description('move all shards of these groups to the other groups')
    .example('flotilla groups leave 2 3')
    .argument('<ids...>', 'numbers of the groups', repeated(ID))
    .action(leaveGroups);

  const shards = program.command('shards').description('shards, the hash ranges of tables');
  addConnectionFlags(shards.command('list'))
    .description('list the shards with their groups, moves, sizes and loads')
    .example('flotilla shards list --table orders')
    .option('--table <name>', 'only the shards of this table')
    .option('--json', 'print JSON')
    .action(listShards);
  addConnectionFlags(shards.command('move'))
    .description('move a shard to another group; the balancer may move it again')
    .example('flotilla shards move 17 --to 4')
    .argument('<shard>', 'number of the shard', ID)
    .requiredOption('--to <group>', 'number of the group', ID)
    .action(moveShard);
  addConnectionFlags(shards.command('split'))
    .description('split a shard in the middle of its range or at a hash')
    .example('flotilla shards split 17')
    .argument('<shard>', 'number of the shard', ID)
    .option('--at <hash>', 'first hash of the upper shard, 16 hex digits', hash)
    .action(splitShard);
  addConnectionFlags(shards.command('merge'))
    .description('merge two neighbouring shards of one group')
    .example('flotilla shards merge 20 21')
    .argument('<shard>', 'number of the shard with the lower hashes', ID)
    .argument('<next>', 'number of the shard that begins where the first one ends', ID)
    .action(mergeShards);
  addConnectionFlags(shards.command('reopen'))
    .description(
      'serve a shard again that `nodes forget` has left as a hole, without its lost items',
    )
    .example('flotilla shards reopen 17')
    .argument('[shard]', 'number of the shard', ID)
    .option('--table <name>', 'reopen all holes of this table instead')
    .action(reopenShards);

  const regions = program.command('regions').description('global tables');
  addConnectionFlags(regions.command('compare'))
    .description('compare the replicas of a global table; the exit code is 1 if they differ')
    .example('flotilla regions compare orders --peers peers.toml')
    .argument('<table>', 'name of the table')
    .requiredOption('--peers <file>', 'the file that the nodes have as --peers')
    .option(
      '--removed <region>',
      'instead, print the writes of this removed region that are missing here, as JSON lines',
    )
    .addOption(
      durationOption('--patience <time>', 'how long items that differ are read again', '10s'),
    )
    .option('--json', 'print the result as JSON')
    .action(lazily(async () => (await import('./regions.ts')).compare));
  addConnectionFlags(regions.command('import'))
    .description(
      'apply the writes that compare --removed has printed, unless their items have changed since',
    )
    .example('flotilla regions import orders unsent.jsonl')
    .argument('<table>', 'name of the table')
    .argument('<files...>', 'the reviewed lines of all removed regions')
    .action(lazily(async () => (await import('./regions.ts')).importWrites));
  addConnectionFlags(regions.command('remove'))
    .description('end the replication with a region without asking it; it keeps its table')
    .example('flotilla regions remove orders eu-west-1')
    .argument('<table>', 'name of the table')
    .argument('<region>', 'the other region')
    .action(lazily(async () => (await import('./regions.ts')).remove));
  addConnectionFlags(regions.command('abandon'))
    .description('finish the deletion of a replica now, and lose the writes that it has not sent')
    .example('flotilla regions abandon orders')
    .argument('<table>', 'name of the table')
    .action(lazily(async () => (await import('./regions.ts')).abandon));
}
