import { type Command, Option } from 'commander';
import { TLS_MODES, type TlsMode } from '../../platform/system/index.ts';
import type { TlsOptions } from '../../server/startup/index.ts';
import { fail } from '../output/fail.ts';

export interface TlsFlags {
  readonly tlsCert?: string;
  readonly tlsKey?: string;
  readonly tlsCa?: string;
  readonly tlsApiCert?: string;
  readonly tlsApiKey?: string;
  readonly tlsMode?: TlsMode;
}

export function addTlsFlags(command: Command): void {
  command
    .option('--tls-cert <file>', 'certificate of this node, which turns TLS on (docs/tls.md)')
    .option('--tls-key <file>', 'private key of --tls-cert')
    .option('--tls-ca <file>', 'CAs that sign the certificates of the nodes')
    .option('--tls-api-cert <file>', 'another certificate for --http (default: --tls-cert)')
    .option('--tls-api-key <file>', 'private key of --tls-api-cert')
    .addOption(
      new Option(
        '--tls-mode <mode>',
        'accept and prefer also take plain connections, while a cluster changes to TLS (default: require)',
      ).choices(TLS_MODES),
    );
}

/** Returns undefined if no flag of TLS is given. */
export function tlsOf(flags: TlsFlags): TlsOptions | undefined {
  const { tlsCert: cert, tlsKey: key, tlsCa: ca, tlsMode, tlsApiCert, tlsApiKey } = flags;
  if ((cert ?? key ?? ca ?? tlsMode ?? tlsApiCert ?? tlsApiKey) === undefined) return undefined;
  if (!cert || !key || !ca) return fail('TLS needs all of --tls-cert, --tls-key and --tls-ca');
  const mode = tlsMode ?? 'require';
  if ((tlsApiCert ?? tlsApiKey) === undefined) return { cert, key, ca, mode };
  if (!tlsApiCert || !tlsApiKey) return fail('--tls-api-cert and --tls-api-key need each other');
  return { cert, key, ca, mode, api: { cert: tlsApiCert, key: tlsApiKey } };
}
