// The jobs read their secrets from the API. A volume would show a secret that is made meanwhile only a minute later.

import { MasterKeys } from '../../server/auth/index.ts';
import { AdminClient } from '../client/admin-client.ts';
import { Failure } from '../output/fail.ts';
import type { Kubernetes } from './api.ts';
import { type ConfigMap, secretValue } from './objects.ts';
import { metadataOf, type Plan } from './plan.ts';

/** A client that asks the cluster as `root`. Its `trust` rejects while a secret is missing. */
export function rootClient(api: Kubernetes, plan: Plan): AdminClient {
  return new AdminClient(plan.endpoint, async () => {
    const keys = MasterKeys.parse(await fileOf(api, plan.masterKey.secret, 'master.key'));
    if (typeof keys === 'string')
      throw new Failure(`the secret ${plan.masterKey.secret} has no master key: ${keys}`);
    return { credentials: keys.oldest.root, ca: await fileOf(api, plan.tls.secret, 'ca.crt') };
  });
}

/** Copies the CA to a ConfigMap, so that no client needs the secret with the key of the nodes. */
export async function publishAuthority(api: Kubernetes, plan: Plan): Promise<void> {
  const { secret, configMap: name } = plan.tls;
  const ca = await fileOf(api, secret, 'ca.crt');
  const object = { metadata: metadataOf(plan, name), data: { 'ca.crt': ca } };
  const present = await api.get<ConfigMap>('configmaps', name);
  if (!present && (await api.create('configmaps', object))) return;
  if (present?.data?.['ca.crt'] !== ca) await api.patch('configmaps', name, object);
}

async function fileOf(api: Kubernetes, secret: string, file: string): Promise<string> {
  const text = secretValue(await api.get('secrets', secret), file);
  if (text === '') throw new Failure(`there is no secret ${secret} with the file ${file}`);
  return text;
}
