// What a pod knows of Kubernetes through its service account.
import { isIPv6 } from 'node:net';
import { join } from 'node:path';
import { readUserFile } from '../../platform/system/index.ts';
import { tryParseJson } from '../../tools/client/portable.ts';
import { Failure } from '../output/fail.ts';

/** The directory with the files `token`, `ca.crt` and `namespace`. */
export const SERVICE_ACCOUNT = '/var/run/secrets/kubernetes.io/serviceaccount';

/** The origin of the API server. Throws outside a pod. */
export function kubernetesOrigin(): string {
  const { KUBERNETES_SERVICE_HOST: host, KUBERNETES_SERVICE_PORT: port } = process.env;
  if (!host || !port)
    throw new Failure('this command runs in a pod: KUBERNETES_SERVICE_HOST or its port is not set');
  return `https://${isIPv6(host) ? `[${host}]` : host}:${port}`;
}

/** The issuer of the tokens of all service accounts, which each platform names differently. The pod's own token tells it. */
export function kubernetesIssuer(account: string): string {
  const file = join(account, 'token');
  const [, claims = ''] = readUserFile(file).split('.');
  const { iss } = Object(tryParseJson(Buffer.from(claims, 'base64url').toString()));
  if (typeof iss !== 'string') throw new Failure(`${file} is no token of a service account`);
  return iss;
}
