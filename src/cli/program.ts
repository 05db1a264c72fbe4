import { readFileSync } from 'node:fs';
import { Option } from 'commander';
import { DEFAULT_PLACE } from '../api/policy/index.ts';
import { EVENTS_LIMIT_MAX, PUBLISHED_TABLES } from '../base/monitor/index.ts';
import {
  address,
  advertised,
  asking,
  duration,
  eachNodeName,
  entries,
  hash,
  host,
  hosts,
  lazily,
  memorySize,
  minutes,
  names,
  nodeName,
  nodeNames,
  nodes,
  partOfArns,
  pause,
  peerAddresses,
  port,
  processCount,
  replicationFactor,
  rootStatus,
  webSites,
  wholeNumber,
  wholeNumbers,
} from './arguments.ts';
import { addAuditCommand, addAuditFlags } from './audit.ts';
import { addBackupCommands } from './backup-commands.ts';
import { addCertsCommand } from './certs/command.ts';
import { addDoctor } from './doctor.ts';
import { events } from './events.ts';
import { joinGroup, leaveGroups, listGroups } from './groups.ts';
import { addKeysCommands } from './keys-commands.ts';
import { addKubernetesCommands } from './kubernetes/command.ts';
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
import { addRequests } from './requests.ts';
import { addSecurityFlags } from './security-flags.ts';
import { ConfigurableCommand } from './settings.ts';
import { listShards, mergeShards, moveShard, reopenShards, splitShard } from './shards.ts';
import { status } from './status.ts';
import { addStoreFlags, bucketsOption } from './store-flags.ts';
import { addStreamsCommands } from './streams-commands.ts';
import { ALLOW_DELETE, addTableCommands, FUNCTION_URLS, PARAMETERS } from './table-commands.ts';
import { addTestCommands } from './test-commands.ts';
import { addTlsFlags } from './tls-flags.ts';
import { addTransferCommands } from './transfer/commands.ts';

const ID_MAX = 0xffff_ffff;

import { printError } from './print.ts';

const { version } = JSON.parse(
  readFileSync(new URL('../../package.json', import.meta.url), 'utf8'),
) as { version: string };

const CORS_ORIGINS = [
  '--cors-origins <list>',
  'web sites whose pages may call the API from a browser: http://HOST:PORT,…',
  webSites,
] as const;

const CONSOLE_HOSTS = [
  '--console-hosts <list>',
  'further host names under which browsers may open the console, such as that of a proxy: NAME,…',
  hosts,
] as const;

const ENFORCE_THROUGHPUT = [
  '--enforce-throughput',
  'refuse requests above the throughput of their table, as DynamoDB does',
] as const;

const REGION = [
  '--region <name>',
  'region in ARNs',
  partOfArns('region'),
  DEFAULT_PLACE.region,
] as const;

const ACCOUNT = [
  '--account <digits>',
  'account in ARNs',
  partOfArns('account'),
  DEFAULT_PLACE.account,
] as const;

/** All commands with their options. `main.ts` parses the command line with it, and a test generates docs/configuration.md from it. */
export const program = new ConfigurableCommand('flotilla')
  .description('A distributed, persistent, fault-tolerant NoSQL database with the DynamoDB API')
  .example('flotilla dev')
  .version(version)
  // The process exits by itself, when its output is written. All commands below inherit this.
  .exitOverride()
  .configureOutput({ outputError: (text) => printError(...text.trimEnd().split('\n')) });

program.commandsGroup('Running:');
program
  .command('dev')
  .description('run a cluster on this machine until Ctrl-C; the next start finds its data')
  .example('flotilla dev --memory --nodes 1 --tables template.yaml')
  .optionsGroup('Cluster:')
  .option('--nodes <n>', 'number of nodes, 1 to 9', wholeNumber(1, 9), 3)
  .option(
    '--replicas <n>',
    'replicas of each group in a new cluster, 3 or 5 (default: 3)',
    replicationFactor,
  )
  .option(
    '--port <port>',
    'API port of the first node; the other nodes take the next ports',
    port,
    8000,
  )
  .option(
    '--host <host>',
    'address of the API, which needs no key; 0.0.0.0 in a container',
    host,
    '127.0.0.1',
  )
  .option(
    '--console-port <port>',
    'port of the web console; if it is taken or 0, a free port is used',
    wholeNumber(0, 65_535),
    8080,
  )
  .addOption(
    new Option('--data <dir>', 'directory of the data').default('./flotilla-data').conflicts([]),
  )
  .option('--memory', 'run all nodes in one process and keep the data in memory')
  .option(...REGION)
  .option(...ACCOUNT)
  .option(
    '--regions <names>',
    'run a cluster for each of these regions in one process, for global tables: NAME,…',
    (text) => text.split(','),
  )
  .option(
    '--replication-delay <ms>',
    'delay of the messages between --regions',
    wholeNumber(0, 3_600_000),
  )
  .optionsGroup('Tables:')
  .option(
    '--tables <file>',
    'create these tables: CreateTable inputs or a template, in JSON or YAML',
  )
  .option('--items <file>', 'items of new tables: a list for each, in JSON or YAML')
  .option(
    '--template <file>',
    'create the tables and run the stream triggers of SAM, CloudFormation or a serverless.yml (docs/templates.md)',
  )
  .option(...PARAMETERS)
  .option(...ALLOW_DELETE)
  .option(...FUNCTION_URLS)
  .optionsGroup('Tests:')
  .option(
    '--separate-keys [n]',
    'give each access key and region its own tables, for the n most recently used keys (default: 64); needs --memory and --nodes 1',
    wholeNumber(1, 1_000),
  )
  .option(
    '--keys <file>',
    'access keys whose policies are enforced: a policy for each name, in JSON or YAML',
  )
  .option(
    '--strict [seed]',
    'fail in all ways that DynamoDB may (docs/test-failures.md)',
    wholeNumber(0, Number.MAX_SAFE_INTEGER),
  )
  .option(...ENFORCE_THROUGHPUT)
  .option('--no-wait-for-indexes', 'let reads of global indexes miss recent writes, as in DynamoDB')
  .option(
    '--root-status <code>',
    'status of GET /: 200, or 400 as in DynamoDB Local',
    rootStatus,
    200,
  )
  .option('--log-requests', 'print each request with its outcome')
  .optionsGroup('Security:')
  .option(...CORS_ORIGINS)
  .option(...CONSOLE_HOSTS)
  .action(lazily(async () => (await import('./dev/dev.ts')).dev));

const start = program
  .command('start')
  .description('run the node of this machine in the foreground, or several with --processes')
  .example(
    'flotilla start --node a --data /var/lib/flotilla',
    '--http 10.0.0.1:8000 --peer 10.0.0.1:7000',
    '--auth --master-key master.key --tls-cert a.crt --tls-key a.key --tls-ca ca.crt',
    '--initial-cluster a=10.0.0.1:7000,b=10.0.0.2:7000,c=10.0.0.3:7000',
  )
  .optionsGroup('Node:')
  .option(
    '--config <file>',
    'TOML file with any of these options; environment variables such as FLOTILLA_STOP_DELAY override the file, and flags override both',
  )
  .requiredOption('--node <name>', 'name of this node, unique in the cluster', nodeName)
  .requiredOption('--data <dir>', 'data directory of this node')
  .requiredOption('--http <host:port>', 'address of the DynamoDB API', address)
  .requiredOption(
    '--peer <host:port>',
    'address on which this node listens for the other nodes',
    address,
  )
  .option(
    '--admin <host:port>',
    'separate listener for the administration API (default: on --http)',
    address,
  )
  .option(
    '--advertise-http <host[:port]>',
    'address at which clients reach --http, behind NAT or a published port (default: --http)',
    advertised,
  )
  .option(
    '--advertise-peer <host[:port]>',
    'address at which the other nodes reach --peer, and which --initial-cluster and --join name (default: --peer)',
    advertised,
  )
  .option(
    '--processes <n>',
    'number of nodes on this machine, or auto for one on each core; they share --http, and take the ports from --peer on (docs/processes.md)',
    processCount,
    1,
  )
  .option(
    '--process-ports <port>',
    'give each process an API port of its own, from this one on, so that clients can send a request straight to its data',
    wholeNumber(1, 65_535),
  )
  .option(
    '--advertise-process-ports <port>',
    'the first port at which clients reach --process-ports, on the host of --advertise-http (default: --process-ports)',
    wholeNumber(1, 65_535),
  )
  .addOption(
    new Option('--http-also <host:port>', 'for `dev`: a further address, where it can be had')
      .argParser(address)
      .hideHelp(),
  )
  .option(
    '--wait-for-indexes',
    'let reads of global indexes wait for the writes that this node has acknowledged',
  )
  .addOption(
    new Option(
      '--stop-delay <duration>',
      'how long a stopping node keeps serving, so that load balancers notice; it applies only if the node has had a health check in the last minute',
    )
      .argParser(pause)
      .default(pause('5s'), '5s'),
  )
  .optionsGroup('Cluster:')
  .option(
    '--initial-cluster <list>',
    'the first nodes of a new cluster: NAME=HOST:PORT,…, the same list on each of them',
    nodes,
  )
  .option(
    '--initial-groups <n>',
    'number of data groups of a new cluster, given to the first node of the list (default: one for each process)',
    wholeNumber(1, 100_000),
  )
  .option(
    '--replicas <n>',
    'replicas of each group in a new cluster, 3 or 5; the same on each node of the list (default: 3)',
    replicationFactor,
  )
  .option(
    '--join <list>',
    'nodes of a running cluster, which this node joins with an empty directory: HOST:PORT,…',
    peerAddresses,
  )
  .option('--replace-self', 'with an empty directory, take the place of the member of this name')
  .option(
    '--zone <zone>',
    'failure domain: replicas of a group are placed in different zones where possible',
    'default',
  )
  .addOption(
    new Option(
      '--replace-after <duration>',
      'how long a node may be unreachable before other nodes take over its replicas: 90s, 5m, 1h; the same on each node',
    )
      .argParser(duration)
      .default(duration('5m'), '5m'),
  )
  .option(
    '--max-level <n>',
    'keep the cluster at this level or below, so that the previous release can be put back (docs/upgrading.md)',
    wholeNumber(1, 255),
  )
  .option(...REGION)
  .option(...ACCOUNT)
  .option(
    '--peers <file>',
    'TOML file with the clusters of other regions, for global tables (docs/global-tables.md)',
  );
addSecurityFlags(start.optionsGroup('Security:'))
  .option(...CORS_ORIGINS)
  .option(...CONSOLE_HOSTS);
addTlsFlags(start);
addAuditFlags(start);
addStoreFlags(start.optionsGroup('Backups:'))
  .option(
    '--encrypt-backups',
    'encrypt new files of backups and archives with the master key; the same on each node',
  )
  .addOption(bucketsOption())
  .addOption(
    new Option(
      '--archive-interval <duration>',
      'how often the changes of tables with point-in-time recovery are written to the store; the same on each node',
    )
      .argParser(duration)
      .default(duration('10s'), '10s'),
  )
  .optionsGroup('Limits:')
  .option(
    '--memory-limit <size>',
    'anonymous memory of all processes together, which sets the sizes of their queues; each process needs 512MiB (default: 1GiB for each process)',
    memorySize,
  )
  .option(
    '--connections-per-address <n>',
    'most connections that one IP address may have to --http (default: no limit)',
    wholeNumber(1, 100_000),
  )
  .option(...ENFORCE_THROUGHPUT)
  .addOption(
    new Option(
      '--group-size <MiB>',
      'size of the items and stream records in a group above which the cluster adds groups; the same on each node',
    )
      .argParser(wholeNumber(4, 1024 * 1024))
      .default(4096),
  )
  .addOption(
    new Option(
      '--stream-size <MiB>',
      'delete the oldest stream records of a group before their 24 hours are over if they exceed this size or a disk runs short; the same on each node',
    ).argParser(wholeNumber(4, 1024 * 1024)),
  )
  .option(
    '--table-metrics <n>',
    'number of tables whose requests each process shows in its metrics; it prefers tables with errors and busy ones',
    wholeNumber(0, 10_000),
    PUBLISHED_TABLES,
  )
  .addOption(
    new Option('--log-segment <MiB>', 'for tests: a short log lets go of what is old sooner')
      .argParser(wholeNumber(1, 1024))
      .hideHelp(),
  )
  .optionsGroup('Repair:')
  .option(
    '--skip-entry <list>',
    'skip a log entry that no replica can apply: GROUP:INDEX:TERM as the node has logged it; may be repeated (docs/repair.md)',
    entries,
  )
  .action(lazily(async () => (await import('./start.ts')).start));

program.commandsGroup('Monitoring:');
asking(program.command('status'))
  .description('show the nodes, groups, tables and shards of a cluster')
  .example('flotilla status --endpoint http://10.0.0.1:8000')
  .option('--json', 'print JSON')
  .option('--watch', 'repeat every second until Ctrl-C')
  .option(
    '--limit <number>',
    'list at most this many tables; by default 20, with --json all',
    wholeNumber(0, ID_MAX),
  )
  .option('--after <name>', 'list the tables whose names come after this one')
  .option('--all', 'in a large cluster, list every node, group and shard instead of summaries')
  .action(status);

asking(program.command('events'))
  .description('show what has happened to the nodes of a cluster, in one order')
  .example('flotilla events --since 10m --warnings')
  .option('--json', 'print JSON; with --follow, one event on each line')
  .option('-f, --follow', 'keep printing new events until Ctrl-C')
  .option('--since <duration>', 'only the events of the last 90s, 5m or 1h', duration)
  .option('--node <list>', 'only the events that these nodes have logged', names)
  .option('--event <list>', 'only these kinds, such as peer-lost,leader-changed', names)
  .option('--warnings', 'only warnings')
  .option(
    '--limit <number>',
    'at most this many of the newest events',
    wholeNumber(0, EVENTS_LIMIT_MAX),
    200,
  )
  .action(events);

addRequests(program);
addDoctor(program, version);

program.commandsGroup('Cluster:');
const nodesCommand = program.command('nodes').description('nodes of the cluster');
asking(nodesCommand.command('list'))
  .description('list the nodes with their states and numbers of replicas')
  .example('flotilla nodes list')
  .option('--json', 'print JSON')
  .action(listNodes);
asking(nodesCommand.command('drain'))
  .description('move all replicas of a node, or of all nodes of a host, to the other nodes')
  .example('flotilla nodes drain c --wait')
  .argument('<name>', 'name of the node, or of a host for all its nodes', nodeName)
  .option('--wait', 'show bytes left, rate and estimated time until the node is empty')
  .action(drainNode);
asking(nodesCommand.command('compact'))
  .description('give free pages back to the file system, and erase the items of deleted tables')
  .example('flotilla nodes compact --dry-run')
  .argument('[names...]', 'names of the nodes or their hosts; by default all', eachNodeName)
  .option('--dry-run', 'only print the gain and the room that is needed')
  .addOption(
    new Option('--cancel', 'stop a compaction that another command has begun').conflicts('dryRun'),
  )
  .option('--json', 'print JSON')
  .action(lazily(async () => (await import('./compact.ts')).compactNodes));
asking(nodesCommand.command('limit'))
  .description('limit the rate at which each node copies, moves and deletes data in the background')
  .example('flotilla nodes limit 50')
  .argument('<MiB/s>', 'the limit, or none', (text) =>
    text === 'none' ? text : wholeNumber(1, 1_000_000)(text),
  )
  .action(limitNodes);
asking(nodesCommand.command('prefer'))
  .description('let the nodes of one zone lead the groups, as long as they can')
  .example('flotilla nodes prefer east')
  .argument('<zone>', 'the zone, or none')
  .action(preferZone);
asking(nodesCommand.command('replicas'))
  .description(
    'show or set the number of replicas of each group; five survive the loss of two hosts',
  )
  .example('flotilla nodes replicas 5')
  .argument('[n]', '3 or 5', replicationFactor)
  .option('--json', 'print JSON')
  .action(replicasOfNodes);
asking(nodesCommand.command('undrain'))
  .description('end the draining of a node, which gets its share of the replicas again')
  .example('flotilla nodes undrain c')
  .argument('<name>', 'name of the node, or of a host for all its nodes', nodeName)
  .action(undrainNode);
asking(nodesCommand.command('remove'))
  .description('remove a node or a host that holds no replicas any more')
  .example('flotilla nodes remove c')
  .argument('<name>', 'name of the node, or of a host for all its nodes', nodeName)
  .action(removeNode);

asking(nodesCommand.command('forget'))
  .description(
    'give up nodes or hosts that are lost for good, where groups have lost their majority',
  )
  .example('flotilla nodes forget b c')
  .argument('<names...>', 'names of the nodes or their hosts', eachNodeName)
  .option('--lose-data', 'do it; without this option the command only says what would be lost')
  .option('--lose-groups', 'also give up groups of which no replica is left')
  .action(forgetNodes);

const groups = program.command('groups').description('Raft groups, which hold the shards');
asking(groups.command('list'))
  .description('list the groups with their leaders, nodes and numbers of shards')
  .example('flotilla groups list')
  .option('--json', 'print JSON')
  .action(listGroups);
asking(groups.command('join'))
  .description('give a new group, or one that had left, its share of the shards')
  .example('flotilla groups join 4 --nodes a,b,c')
  .argument('<id>', 'number of the group', wholeNumber(1, ID_MAX))
  .option('--nodes <list>', 'nodes that get the replicas of a new group: NAME,NAME,…', nodeNames)
  .action(joinGroup);
asking(groups.command('leave'))
  .description('move all shards of these groups to the other groups')
  .example('flotilla groups leave 2 3')
  .argument('<ids...>', 'numbers of the groups', wholeNumbers(1, ID_MAX))
  .action(leaveGroups);

const shards = program.command('shards').description('shards, the hash ranges of tables');
asking(shards.command('list'))
  .description('list the shards with their groups, moves, sizes and loads')
  .example('flotilla shards list --table orders')
  .option('--table <name>', 'only the shards of this table')
  .option('--json', 'print JSON')
  .action(listShards);
asking(shards.command('move'))
  .description('move a shard to another group; the balancer may move it again')
  .example('flotilla shards move 17 --to 4')
  .argument('<shard>', 'number of the shard', wholeNumber(1, ID_MAX))
  .requiredOption('--to <group>', 'number of the group', wholeNumber(1, ID_MAX))
  .action(moveShard);
asking(shards.command('split'))
  .description('split a shard in the middle of its range or at a hash')
  .example('flotilla shards split 17')
  .argument('<shard>', 'number of the shard', wholeNumber(1, ID_MAX))
  .option('--at <hash>', 'first hash of the upper shard, 16 hex digits', hash)
  .action(splitShard);
asking(shards.command('merge'))
  .description('merge two neighbouring shards of one group')
  .example('flotilla shards merge 20 21')
  .argument('<shard>', 'number of the shard with the lower hashes', wholeNumber(1, ID_MAX))
  .argument(
    '<next>',
    'number of the shard that begins where the first one ends',
    wholeNumber(1, ID_MAX),
  )
  .action(mergeShards);
asking(shards.command('reopen'))
  .description('serve a shard again that `nodes forget` has left as a hole, without its lost items')
  .example('flotilla shards reopen 17')
  .argument('[shard]', 'number of the shard', wholeNumber(1, ID_MAX))
  .option('--table <name>', 'reopen all holes of this table instead')
  .action(reopenShards);

const regions = program.command('regions').description('global tables');
asking(regions.command('compare'))
  .description('compare the replicas of a global table; the exit code is 1 if they differ')
  .example('flotilla regions compare orders --peers peers.toml')
  .argument('<table>', 'name of the table')
  .requiredOption('--peers <file>', 'the file that the nodes have as --peers')
  .option(
    '--removed <region>',
    'instead, print the writes of this removed region that are missing here, as JSON lines',
  )
  .addOption(
    new Option('--patience <time>', 'how long items that differ are read again')
      .argParser(duration)
      .default(10_000, '10s'),
  )
  .option('--json', 'print the result as JSON')
  .action(lazily(async () => (await import('./regions.ts')).compare));
asking(regions.command('import'))
  .description(
    'apply the writes that compare --removed has printed, unless their items have changed since',
  )
  .example('flotilla regions import orders unsent.jsonl')
  .argument('<table>', 'name of the table')
  .argument('<files...>', 'the reviewed lines of all removed regions')
  .action(lazily(async () => (await import('./regions.ts')).importWrites));
asking(regions.command('remove'))
  .description('end the replication with a region without asking it; it keeps its table')
  .example('flotilla regions remove orders eu-west-1')
  .argument('<table>', 'name of the table')
  .argument('<region>', 'the other region')
  .action(lazily(async () => (await import('./regions.ts')).remove));
asking(regions.command('abandon'))
  .description('finish the deletion of a replica now, and lose the writes that it has not sent')
  .example('flotilla regions abandon orders')
  .argument('<table>', 'name of the table')
  .action(lazily(async () => (await import('./regions.ts')).abandon));

addKubernetesCommands(program, start);

program.commandsGroup('Security:');
addKeysCommands(program);
addCertsCommand(program);
addAuditCommand(program);

program.commandsGroup('Backups:');
addBackupCommands(program);

program.commandsGroup('Data:');
addTableCommands(program);
addTransferCommands(program);
addStreamsCommands(program);

program.commandsGroup('Tests:');
addTestCommands(program);

program
  .command('sim')
  .description('simulate a cluster under faults; a seed replays the run')
  .example('flotilla sim --seed 7 --nodes 3 --minutes 0.5')
  .option('--seed <n>', 'seed of the run (default: random)', wholeNumber(0, 2 ** 53 - 1))
  .option('--nodes <n>', 'number of nodes', wholeNumber(1, 9), 5)
  .option('--minutes <m>', 'simulated minutes with clients and faults', minutes, 1)
  .option('--faults <list>', 'only these faults, or none; a wrong name lists all names', names)
  .option('--outside', 'let clocks, the backup store and copies of directories be wrong instead')
  .option('--trace <file>', 'write every event to this file, as JSON lines')
  .action(lazily(async () => (await import('./sim.ts')).sim));

program.commandsGroup('Help:').helpCommand(true);
