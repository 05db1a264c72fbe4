import { ETCD, HAPROXY, IP, NFT, PYTHON } from '../../harness/needs.ts';
import { namesOf, someOf } from '../../harness/options.ts';
import type { RunOf, Scenario } from '../../harness/scenario.ts';
import { enterNetwork } from '../network.ts';
import { Host } from './hosts.ts';
import { inARow } from './in-a-row.ts';
import { noHarm, SETTINGS } from './no-harm.ts';
import { FAULTS, oneFault } from './one-fault.ts';
import { OPTIONS } from './options.ts';

const DEFAULTS = {
  rows: someOf([...namesOf(FAULTS), 'in-a-row', ...namesOf(SETTINGS)]),
  ...OPTIONS,
};

export const sickNode: Scenario<typeof DEFAULTS> = {
  about:
    'One of three nodes is [killed, cut off, frozen or slow](#a-sick-node). No request may fail, and every increment must count once. Requests should wait no longer than the limit of the fault.',
  defaults: DEFAULTS,
  tiny: ['--rows killed --via client --times 1', '--rows cut-off --via haproxy --times 1'],
  needs: ['root', IP, NFT, PYTHON],
  play,
};

async function play(run: RunOf<typeof DEFAULTS>): Promise<void> {
  if (run.options.via.includes('haproxy')) run.need(HAPROXY);
  if (run.options.via.includes('etcd')) run.need(ETCD);
  const network = await enterNetwork(3);
  const hosts = network.sites.map((site, i) => new Host(`n${i + 1}`, site, network, run.directory));
  for (const name of run.options.rows) {
    const [fault, setting] = [FAULTS[name], SETTINGS[name]];
    if (fault) await oneFault(name, fault, hosts, run);
    else if (setting) await noHarm(name, setting, hosts, run);
    else await inARow(hosts, run);
    await Promise.all(hosts.map((host) => host.kill()));
  }
}
