// The secrets of a cluster. They are made in the cluster and not by a template, so that no upgrade, rollback or uninstall can replace or
// delete them, and no release of Helm has a copy.

import { createPrivateKey, X509Certificate } from 'node:crypto';
import { clusterNamesOf, nodeRandom } from '../../platform/system/index.ts';
import { newMasterKey } from '../../server/auth/index.ts';
import { CERTIFICATE_DAYS, LOOPBACK } from '../certs/defaults.ts';
import { hostsOf, issueAuthority, issueNode, type Pair } from '../certs/issue.ts';
import { Failure } from '../output/fail.ts';
import { print } from '../output/print.ts';
import type { Kubernetes } from './api.ts';
import { encoded, type Secret, secretValue } from './objects.ts';
import { metadataOf, type Plan } from './plan.ts';

/** A certificate is renewed when less than this part of its lifetime is left, which is before the doctor warns of it. */
const RENEWAL_SHARE = 1 / 3;

/** Makes the secrets that are missing, and renews the certificate if that is due. It never replaces a master key or a CA. */
export async function ensureSecrets(api: Kubernetes, plan: Plan): Promise<void> {
  const { secret, isGenerated } = plan.masterKey;
  if (isGenerated && !(await api.get('secrets', secret)))
    await create(api, plan, secret, 'Opaque', { 'master.key': newMasterKey(nodeRandom) });
  await ensureCertificate(api, plan);
}

/** Does nothing if others issue the certificate. */
export async function ensureCertificate(api: Kubernetes, plan: Plan): Promise<void> {
  const { secret: name, issuer } = plan.tls;
  if (!issuer) return;
  const { secret: caName, cluster, hosts } = issuer;
  const present = await api.get<Secret>('secrets', name);
  if (!present && !(await api.get('secrets', caName))) {
    const { cert, key } = await issueAuthority(cluster);
    await create(api, plan, caName, 'kubernetes.io/tls', { 'tls.crt': cert, 'tls.key': key });
  }
  // Another job may have been faster, so only the stored CA counts.
  const authority = authorityIn(await api.get<Secret>('secrets', caName));
  const wanted = [...hosts, ...LOOPBACK];
  if (present) return renew(api, present, authority, wanted);
  if (!authority) throw new Failure(`the secret ${caName} has no CA in tls.crt and tls.key`);
  const [named = cluster] = clusterNamesOf(new X509Certificate(authority.cert));
  const files = await issue(authority, named, wanted);
  await create(api, plan, name, 'kubernetes.io/tls', { 'ca.crt': authority.cert, ...files });
}

async function renew(
  api: Kubernetes,
  secret: Secret,
  authority: Pair | undefined,
  wanted: readonly string[],
): Promise<void> {
  const { name, resourceVersion } = secret.metadata;
  const certificate = certificateIn(secret);
  const [cluster] = certificate ? clusterNamesOf(certificate) : [];
  const issuer = authority && new X509Certificate(authority.cert).publicKey;
  if (!authority || !issuer || cluster === undefined || !certificate?.verify(issuer)) {
    print(`the secret ${name} is not renewed here, since the key of its CA is elsewhere`);
    return;
  }
  const [from, to] = [Date.parse(certificate.validFrom), Date.parse(certificate.validTo)];
  const hosts = hostsOf(certificate);
  const isDue = to - Date.now() < RENEWAL_SHARE * (to - from);
  if (!isDue && wanted.every((host) => hosts.includes(host))) {
    print(`the certificate in ${name} is valid until ${certificate.validTo}`);
    return;
  }
  const files = await issue(authority, cluster, [...hosts, ...wanted]);
  await api.patch('secrets', name, { metadata: { resourceVersion }, data: encoded(files) });
  print(`the certificate in ${name} is renewed`);
}

async function issue(authority: Pair, cluster: string, all: readonly string[]) {
  const subject = { name: 'tls', cluster, hosts: [...new Set(all)], days: CERTIFICATE_DAYS };
  const { cert, key } = await issueNode(authority, subject);
  return { 'tls.crt': cert, 'tls.key': key };
}

function authorityIn(secret: Secret | undefined): Pair | undefined {
  const certificate = secret && certificateIn(secret);
  if (!secret || !certificate?.ca) return undefined;
  const key = secretValue(secret, 'tls.key');
  try {
    return certificate.checkPrivateKey(createPrivateKey(key))
      ? { cert: certificate.toString(), key }
      : undefined;
  } catch {
    return undefined;
  }
}

function certificateIn(secret: Secret): X509Certificate | undefined {
  try {
    return new X509Certificate(secretValue(secret, 'tls.crt'));
  } catch {
    return undefined;
  }
}

async function create(
  api: Kubernetes,
  plan: Plan,
  name: string,
  type: string,
  files: Readonly<Record<string, string>>,
): Promise<void> {
  const metadata = metadataOf(plan, name);
  if (await api.create<Secret>('secrets', { metadata, type, data: encoded(files) }))
    print(`the secret ${name} is created`);
}
