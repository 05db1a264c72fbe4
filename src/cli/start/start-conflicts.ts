import type { StartOptions } from './start-options.ts';

/** Names a flag of `flotilla start` that the others make ineffective. `isGiven` tells an option's value from its default. */
export function idleFlagOf(
  options: StartOptions,
  isGiven: (option: keyof StartOptions) => boolean,
): string | undefined {
  const { auth, masterKey, backupStore, buckets, tlsCert, tlsMode = 'require' } = options;
  const places = [backupStore ?? '', ...(buckets?.values() ?? [])];
  const withoutS3 = !places.some((place) => place.startsWith('s3://'));
  const s3 = 'needs a --backup-store or --buckets with s3://';
  const onlyJoins = options.join !== undefined && options.initialCluster === undefined;
  const forming = 'applies only to a new cluster, and so needs --initial-cluster instead of --join';
  const rules: readonly (readonly [keyof StartOptions, isIdle: boolean, reason: string])[] = [
    [
      'insecure',
      // The file of --peers may get plain endpoints while the node runs.
      auth === true && tlsCert !== undefined && tlsMode === 'require' && !options.peers,
      'has no effect on a node that requires keys and TLS: remove it',
    ],
    // A node with a master key also checks signatures if only its cluster requires them.
    ['authRegion', !auth && masterKey === undefined, 'needs --auth'],
    ['oidcIssuers', !auth && masterKey === undefined, 'needs --auth'],
    ['publicLocalnodes', !auth && masterKey === undefined, 'needs --auth'],
    ['archiveInterval', backupStore === undefined, 'needs --backup-store'],
    ['s3Endpoint', withoutS3, s3],
    ['s3Region', withoutS3, s3],
    ['s3Addressing', withoutS3, s3],
    ['s3Credentials', withoutS3, s3],
    ['s3Proxy', withoutS3, s3],
    ['s3Proxy', options.s3Endpoint === undefined, 'needs --s3-endpoint'],
    ['initialGroups', onlyJoins, forming],
    ['replicas', onlyJoins, forming],
  ];
  const found = rules.find(([name, isIdle]) => isIdle && options[name] && isGiven(name));
  return found && `--${found[0].replace(/[A-Z]/g, '-$&').toLowerCase()} ${found[2]}`;
}
