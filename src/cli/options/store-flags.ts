import { type Command, InvalidArgumentError, Option } from 'commander';
import type { StoreOptions } from '../../platform/object-store/index.ts';

export interface StoreFlags {
  readonly backupStore?: string;
  readonly s3Endpoint?: string;
  readonly s3Region?: string;
  readonly s3Addressing?: StoreOptions['addressing'];
  readonly s3Proxy?: boolean;
  readonly s3Credentials?: string;
  readonly buckets?: ReadonlyMap<string, string>;
}

/** The names of the flags of commands that read the store themselves. They take them from the environment, too. */
export const STORE_FLAGS = [
  'backup-store',
  's3-endpoint',
  's3-region',
  's3-addressing',
  's3-proxy',
  's3-credentials',
  'master-key',
];

export function addStoreFlags<C extends Command>(command: C): C {
  return command
    .option(
      '--backup-store <place>',
      'where backups are kept: a directory that all nodes share, or s3://BUCKET/PREFIX (docs/backup.md)',
    )
    .option('--s3-endpoint <url>', 'URL of an S3-compatible service (default: Amazon S3)')
    .option('--s3-region <name>', 'region of the bucket (default: us-east-1)')
    .addOption(
      new Option(
        '--s3-addressing <style>',
        'virtual puts the bucket in the host name (default: path with --s3-endpoint)',
      ).choices(['path', 'virtual']),
    )
    .option('--s3-proxy', 'use HTTPS_PROXY for --s3-endpoint, too')
    .option(
      '--s3-credentials <file>',
      "file with aws_access_key_id and aws_secret_access_key (default: AWS's credentials)",
    );
}

/** Adds the flags of a command that reads the store directly. */
export function addReaderFlags<C extends Command>(command: C): C {
  return addStoreFlags(command).option(
    '--master-key <file>',
    'the keys of encrypted backups and archives',
  );
}

export function storeOf(flags: StoreFlags): StoreOptions | undefined {
  return flags.backupStore === undefined ? undefined : storeOptionsOf(flags.backupStore, flags);
}

function storeOptionsOf(location: string, flags: StoreFlags): StoreOptions {
  return {
    location,
    endpoint: flags.s3Endpoint,
    region: flags.s3Region,
    addressing: flags.s3Addressing,
    usesProxy: flags.s3Proxy,
    credentialsFile: flags.s3Credentials,
  };
}

/** Only nodes have this flag. */
export function bucketsOption(): Option {
  return new Option(
    '--buckets <list>',
    'what S3Bucket means in exports and imports: NAME=DIRECTORY or NAME=s3://BUCKET/PREFIX (default: the folder buckets/NAME of the backup store)',
  ).argParser((text) => {
    const places = new Map<string, string>();
    for (const entry of text.split(',')) {
      const [, name, place] = /^([a-z\d][\w.-]*[a-z\d])=(.+)$/i.exec(entry.trim()) ?? [];
      if (name === undefined || place === undefined || places.has(name))
        throw new InvalidArgumentError(
          'Each entry must be NAME=PLACE, with a name of its own that a bucket can have.',
        );
      places.set(name, place);
    }
    return places;
  });
}

/** Buckets in S3 are reached like a backup store there. */
export function bucketsOf(flags: StoreFlags): ReadonlyMap<string, StoreOptions> | undefined {
  const { buckets } = flags;
  return (
    buckets && new Map(Array.from(buckets, ([name, place]) => [name, storeOptionsOf(place, flags)]))
  );
}
