import { isIP } from 'node:net';
import { InvalidArgumentError } from 'commander';
import { nodeName, wholeNumber } from '../options/arguments.ts';
import type { CommandWithExample } from '../options/help.ts';
import { print, printError } from '../output/print.ts';
import type { CertifiedNode, CreateOptions } from './create.ts';
import { CERTIFICATE_DAYS } from './defaults.ts';

const HOST_NAME = /^(\*\.)?[\w-]+(\.[\w-]+)*$/;
/** Clients take such a name for an IPv4 address, and so it is a mistyped one. */
const NUMERIC = /^\d+(\.\d+)*$/;

export function addCertsCommand(program: CommandWithExample): void {
  program
    .command('certs')
    .description('certificates for TLS')
    .command('create')
    .description('make or renew certificates of nodes, and their CA if there is none')
    .example('flotilla certs create --dir secrets a=10.0.0.1 b=10.0.0.2 c=10.0.0.3')
    .argument('<nodes...>', 'NAME=HOST,HOST,… with the hosts that clients use, or NAME', eachNode)
    .option('--dir <dir>', 'directory of the certificates and keys', './flotilla-certs')
    .option(
      '--cluster <name>',
      'name of the cluster in the certificates (default: that of the existing ones, or a random one)',
      nodeName,
    )
    .option(
      '--days <n>',
      'how long the certificates of nodes are valid',
      wholeNumber(1, 3650),
      CERTIFICATE_DAYS,
    )
    .action(create);
}

async function create(nodes: readonly CertifiedNode[], options: CreateOptions): Promise<void> {
  // No other command loads the library for X.509.
  const { createCertificates } = await import('./create.ts');
  try {
    print(...(await createCertificates(nodes, options)));
  } catch (error) {
    printError(`flotilla: ${error instanceof Error ? error.message : error}`);
    process.exitCode = 1;
  }
}

/** A certificate has no place for the zone of an IPv6 address. */
function isHost(host: string): boolean {
  return isIP(host) ? !host.includes('%') : HOST_NAME.test(host) && !NUMERIC.test(host);
}

function eachNode(text: string, before: readonly CertifiedNode[] = []): CertifiedNode[] {
  const [name = '', list, ...rest] = text.split('=');
  const hosts = list?.split(',') ?? [];
  if (rest.length > 0 || !hosts.every(isHost)) {
    throw new InvalidArgumentError('It must be NAME or NAME=HOST,HOST,… without ports.');
  }
  // Some file systems do not tell upper from lower case.
  if (name.toLowerCase() === 'ca') throw new InvalidArgumentError('The authority has this name.');
  return [...before, { name: nodeName(name), hosts }];
}
