import { Option } from 'commander';
import { PUBLISHED_TABLES } from '../../base/monitor/index.ts';
import { addAuditFlags } from '../access/audit.ts';
import type { ConfigurableCommand } from '../client/settings.ts';
import {
  address,
  advertised,
  durationOption,
  entries,
  lazily,
  listOf,
  memorySize,
  nodeName,
  nodes,
  pause,
  peerAddress,
  processCount,
  replicationFactor,
  wholeNumber,
} from '../options/arguments.ts';
import {
  ACCOUNT,
  CONSOLE_HOSTS,
  CORS_ORIGINS,
  ENFORCE_THROUGHPUT,
  REGION,
} from '../options/node-flags.ts';
import { addStoreFlags, bucketsOption } from '../options/store-flags.ts';
import { addTlsFlags } from '../options/tls-flags.ts';
import { addSecurityFlags } from './security-flags.ts';

export function addStartCommand(program: ConfigurableCommand): ConfigurableCommand {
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
      durationOption(
        '--stop-delay <duration>',
        'how long a stopping node keeps serving, so that load balancers notice; it applies only if the node has had a health check in the last minute',
        '5s',
        pause,
      ),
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
      listOf(peerAddress),
    )
    .option('--replace-self', 'with an empty directory, take the place of the member of this name')
    .option(
      '--zone <zone>',
      'failure domain: replicas of a group are placed in different zones where possible',
      'default',
    )
    .addOption(
      durationOption(
        '--replace-after <duration>',
        'how long a node may be unreachable before other nodes take over its replicas: 90s, 5m, 1h; the same on each node',
        '5m',
      ),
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
      durationOption(
        '--archive-interval <duration>',
        'how often the changes of tables with point-in-time recovery are written to the store; the same on each node',
        '10s',
      ),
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
    .option(
      '--group-size <MiB>',
      'size of the items and stream records in a group above which the cluster adds groups; the same on each node',
      wholeNumber(4, 1024 * 1024),
      4096,
    )
    .option(
      '--stream-size <MiB>',
      'delete the oldest stream records of a group before their 24 hours are over if they exceed this size or a disk runs short; the same on each node',
      wholeNumber(4, 1024 * 1024),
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
  return start;
}
