import { Authenticator, KeyCommands, KeyRing, MapCheck } from '../auth/index.ts';
import type { Authentication } from '../http/index.ts';
import type { ClusterClient } from '../router/index.ts';
import type { MasterKeyFile } from './master-key-file.ts';
import type { ServerOptions } from './options.ts';

/** Puts together what a node with a master key needs to check signatures and to administer keys. */
export function authenticationOf(
  file: Pick<MasterKeyFile, 'keys'>,
  client: ClusterClient,
  { auth = false, authRegion, warn }: Pick<ServerOptions, 'auth' | 'authRegion' | 'warn'>,
): Authentication & { readonly keys: KeyCommands } {
  const { clock, cluster } = client;
  const masters = () => file.keys;
  const keys = () => (cluster.hasOldKeys ? undefined : cluster.map.keys);
  const ring = new KeyRing({ keys, masters, warn });
  const map = new MapCheck(clock, () => client.refreshMap());
  return {
    authenticator: new Authenticator(ring, map, clock, authRegion),
    isRequired: auth,
    keys: new KeyCommands(client, masters),
  };
}
