import { once } from 'node:events';
import { existsSync } from 'node:fs';
import http from 'node:http';
import https from 'node:https';
import { join } from 'node:path';
import { json } from 'node:stream/consumers';
import { isDeepStrictEqual } from 'node:util';
import { expect, onTestFinished, test } from 'vitest';
import type { ClusterStatus } from '../../src/cluster/node/index.ts';
import { hostConflict, nodeOfProcess } from '../../src/state/controller/index.ts';
import { NODES_PATH, parseNodeList } from '../../src/tools/client/node-list.ts';
import { makeCertificates } from '../support/certificates.ts';
import { releasedTree } from '../support/released.ts';
import { isWhole } from '../support/status.ts';
import {
  type ClusterNode,
  call,
  FlotillaProcess,
  freePorts,
  ProcessCluster,
  until,
} from './processes.ts';
import { Writers } from './writers.ts';

const TIMEOUT_MS = 60_000;

/** Hosts whose peer ports leave room for so many processes. The API port after that of each host is free, too. */
async function hostsOf(count: number, processes = 2) {
  const cluster = await ProcessCluster.create(processes * count);
  onTestFinished(() => cluster.stop());
  const hosts = cluster.nodes.filter((_, i) => i % processes === 0);
  const list = hosts.map(({ name, peerPort }) => `${name}=127.0.0.1:${peerPort}`).join(',');
  const start = (host: ClusterNode, more: readonly string[], program?: readonly string[]) =>
    cluster.startWith(host, [...cluster.argumentsOf(host, list), ...more], program);
  return { cluster, hosts, start };
}

/** Each request has a connection of its own. Resolves with status 0 if there is no response. */
function get(port: number, path: string, ca?: string): Promise<{ status: number; text: string }> {
  return new Promise((resolve) => {
    const options = { host: '127.0.0.1', port, path, agent: false, ...(ca && { ca }) };
    const request = (ca ? https : http).get(options, (response) => {
      response.toArray().then(
        (chunks) =>
          resolve({ status: response.statusCode ?? 0, text: Buffer.concat(chunks).toString() }),
        () => resolve({ status: 0, text: '' }),
      );
    });
    request.on('error', () => resolve({ status: 0, text: '' }));
  });
}

/** Waits for a status of which the condition is true. None of those before it may have two voters of a group on one host. */
async function untilStatus(host: ClusterNode, condition: (status: ClusterStatus) => boolean) {
  const isTrue = async () => {
    const { text } = await get(host.httpPort, '/_flotilla/status?limit=0');
    if (text === '') return false;
    const status = JSON.parse(text) as ClusterStatus;
    // While a group changes its members, the status lists the old voters and the new ones.
    const hosts = new Set(status.nodes.map(({ name, host }) => host ?? name)).size;
    const isJoint = (voters: readonly string[]) => voters.length > Math.min(3, hosts);
    for (const { voters } of status.groups.filter((group) => !isJoint(group.voters)))
      expect(hostConflict(status.nodes, voters)).toBeUndefined();
    return status.configNumber > 0 && condition(status);
  };
  await until(`${condition}`, isTrue, TIMEOUT_MS);
}

/** Waits until the host lists these ports for its processes, and each of them responds at its own. */
async function untilListed(host: ClusterNode, ports: readonly number[], ca?: string) {
  const listAt = async (port: number) => parseNodeList((await get(port, NODES_PATH, ca)).text);
  const expected = ports.map((port, i) => `${nodeOfProcess(host.name, i + 1)} 127.0.0.1:${port}`);
  const isListed = async () => {
    const list = await listAt(host.httpPort);
    const listed = (list?.processes ?? []).map(({ name, address }) => `${name} ${address}`);
    const names = await Promise.all(ports.map(async (port) => (await listAt(port))?.processName));
    const reached = names.map((name, i) => `${name} 127.0.0.1:${ports[i]}`);
    return (
      list?.node === host.name && isDeepStrictEqual([listed.sort(), reached], [expected, expected])
    );
  };
  await until(`the list has ${expected}`, isListed, TIMEOUT_MS);
}

function holdAll({ nodes, groups }: ClusterStatus, count: number): boolean {
  const holds = (name: string) => groups.some(({ id, voters }) => id > 0 && voters.includes(name));
  const holders = nodes.filter(({ name, state }) => state === 'up' && holds(name));
  return holders.length === count && groups.every(({ changing }) => !changing);
}

/** Sends the body of a request only after SIGTERM, when the process without a connection has nothing left to answer. */
async function scanWhileStopping(host: ClusterNode, running: FlotillaProcess, table: string) {
  const headers = { 'x-amz-target': 'DynamoDB_20120810.Scan', expect: '100-continue' };
  const options = { host: '127.0.0.1', port: host.httpPort, method: 'POST', agent: false, headers };
  const request = http.request(options);
  const responded = once(request, 'response');
  await once(request, 'continue');
  await beginStop(host, running);
  request.end(JSON.stringify({ TableName: table, ConsistentRead: true }));
  const [response] = await responded;
  return json(response);
}

function beginStop(host: ClusterNode, running: FlotillaProcess): Promise<void> {
  running.child.kill('SIGTERM');
  return until(
    'the port is closed',
    async () => (await get(host.httpPort, '/metrics')).status === 0,
  );
}

/** Sends the head of an operator's command to one process. The result sends the body, and resolves with the response. */
async function beginCommand(host: ClusterNode, name: string) {
  for (;;) {
    const agent = new http.Agent({ keepAlive: true, maxSockets: 1 });
    onTestFinished(() => agent.destroy());
    const to = { host: '127.0.0.1', port: host.httpPort, agent };
    const [settings] = await once(
      http.get({ ...to, path: '/_flotilla/console/settings' }),
      'response',
    );
    if (((await json(settings)) as { node: string }).node !== name) continue;
    const headers = { 'content-type': 'application/json', expect: '100-continue' };
    const request = http.request({ ...to, path: '/_flotilla/commands', method: 'POST', headers });
    await once(request, 'continue');
    return async (command: object) =>
      json((await once(request.end(JSON.stringify(command)), 'response'))[0]);
  }
}

async function caughtUp(host: ClusterNode, running: FlotillaProcess): Promise<FlotillaProcess> {
  const isCaughtUp = async () => (await get(host.httpPort, '/readyz?caught-up')).status === 200;
  await until('the host has caught up', isCaughtUp, TIMEOUT_MS);
  // The processes take turns to answer.
  for (let asked = 0; asked < 4; asked++)
    expect((await get(host.httpPort, '/readyz?caught-up')).text).not.toContain('process');
  return running;
}

function pidOf({ stderr }: FlotillaProcess, name: string): number {
  const line = stderr.split('\n').findLast((one) => one.includes(`process ${name} starts`));
  return (JSON.parse(line ?? '') as { pid: number }).pid;
}

test('[C14] [O3] [O9] of three hosts with two processes, one is killed just after the formation and one for longer than --replace-after', async () => {
  const { cluster, hosts, start } = await hostsOf(3);
  const [a, b, c] = hosts as [ClusterNode, ClusterNode, ClusterNode];
  const flags = ['--processes', '2', '--replace-after', '1s'];
  for (const host of hosts) start(host, flags);
  await cluster.ready(hosts);
  await cluster.createTable('kept');
  const writers = new Writers(hosts, 'kept', 6, 'key');
  await untilStatus(b, ({ nodes }) => nodes.length === 6);

  for (const [victim, awayMs] of [
    [a, 0],
    [c, 3_000],
  ] as const) {
    await writers.goOn(50);
    // This resolves only when all processes that share the supervisor's stderr have ended.
    await cluster.process(victim).end('SIGKILL');
    const killedAt = performance.now();
    // A writer waits for each response, so that a shard which did not serve would soon hold up all of them.
    await writers.goOn(300);
    await untilStatus(b, ({ groups }) => {
      const isLed = groups.every(({ leader }) => leader !== '');
      return isLed && performance.now() > killedAt + awayMs;
    });
    const { stderr } = await caughtUp(victim, start(victim, flags));
    expect(stderr.match(/the replicas of this node have caught up/g)).toHaveLength(2);
    await untilStatus(b, (status) => isWhole(status) && holdAll(status, 6));
  }
  const { acknowledged } = await writers.stop();
  expect(await cluster.lost(b, 'kept', acknowledged)).toEqual([]);

  const endpoint = ['--endpoint', `http://127.0.0.1:${b.httpPort}`];
  const drained = await new FlotillaProcess(['nodes', 'drain', c.name, '--wait', ...endpoint])
    .finished;
  expect(drained).toMatchObject({ code: 0 });
  expect(
    await new FlotillaProcess(['nodes', 'remove', c.name, ...endpoint]).finished,
  ).toMatchObject({ code: 0 });
  const { code, stderr } = await cluster.process(c).finished;
  expect(code).toBe(1);
  expect(stderr).toMatch(/^flotilla: .*was removed from cluster/m);
  expect(await cluster.lost(b, 'kept', acknowledged)).toEqual([]);
});

test('[O3] [H5] a released directory grows to two processes, survives the death of one, and shrinks only when that one is removed', async () => {
  const { cluster, hosts, start } = await hostsOf(1, 3);
  const [host] = hosts as [ClusterNode];
  const released = [process.execPath, join(releasedTree(), 'dist/cli/main.js')];
  const old = start(host, [], released);
  await cluster.ready(hosts);
  await cluster.createTable('kept');
  const items = new Map(Array.from({ length: 20 }, (_, i) => [`key ${i}`, `value ${i}`]));
  for (const [pk, v] of items)
    await call(host.httpPort, 'PutItem', {
      TableName: 'kept',
      Item: { pk: { S: pk }, v: { S: v } },
    });
  await old.end('SIGKILL');

  const ports = await freePorts(4);
  const grown = start(host, ['--processes', '2', '--process-ports', `${ports[0]}`]);
  await untilStatus(host, (status) => holdAll(status, 2));
  process.kill(pidOf(grown, 'n1.2'), 'SIGKILL');
  const isBack = async () => {
    const { text } = await get(host.httpPort, '/metrics');
    return ['process_restarts_total', 'process_up'].every((name) =>
      text.includes(`flotilla_${name}{process="n1.2"} 1`),
    );
  };
  await until('n1.2 is restarted', isBack, TIMEOUT_MS);
  await untilListed(host, ports.slice(0, 2));
  expect(await cluster.lost({ ...host, httpPort: ports[1] as number }, 'kept', items)).toEqual([]);
  // A new table has a shard in each process.
  await cluster.createTable('spread');
  expect(await scanWhileStopping(host, grown, 'spread')).toMatchObject({ Count: 0 });
  expect(await grown.finished).toMatchObject({ code: 0 });

  expect(await start(host, []).finished).toMatchObject({
    code: 1,
    stderr: expect.stringMatching(
      /^flotilla: .* the data of n1\.2, which --processes 1 would abandon.*\n$/,
    ),
  });
  const again = start(host, ['--processes', '3', '--process-ports', `${ports[1]}`]);
  await untilStatus(host, (status) => holdAll(status, 3));
  await untilListed(host, ports.slice(1));
  const endpoint = ['--endpoint', `http://127.0.0.1:${host.httpPort}`];
  const nodes = async (...args: string[]) =>
    expect(await new FlotillaProcess(['nodes', ...args, ...endpoint]).finished).toMatchObject({
      code: 0,
    });
  await nodes('drain', 'n1.2', '--wait');
  await nodes('remove', 'n1.2');
  await until('n1.2 has left', () => again.stderr.includes('is not started again'), TIMEOUT_MS);

  // The third process is removed while the host stops. The second request keeps it stopping until that process has ended.
  await nodes('drain', 'n1.3', '--wait');
  const [removal, last] = [await beginCommand(host, 'n1'), await beginCommand(host, 'n1')];
  await beginStop(host, again);
  expect(await removal({ kind: 'remove-node', node: 'n1.3' })).toMatchObject({ outcome: 'done' });
  await until('n1.3 has ended', () => !existsSync(`/proc/${pidOf(again, 'n1.3')}`), TIMEOUT_MS);
  expect(await last({})).toMatchObject({ outcome: 'malformed' });
  expect(await again.finished).toMatchObject({ code: 0 });
  start(host, []);
  await cluster.ready(hosts);
  await untilListed(host, []);
  expect(await cluster.lost(host, 'kept', items)).toEqual([]);
});

test('[O3] [O1] the processes share TLS, the listener for administration and the audit log, and stop together', async () => {
  const { hosts, start } = await hostsOf(1);
  const [host] = hosts as [ClusterNode];
  const certificates = await makeCertificates();
  onTestFinished(() => certificates.remove());
  const { ca } = certificates;
  const [admin, audit] = [host.httpPort + 1, `${host.directory}-audit`];
  const ports = await freePorts(2);
  const flags = [
    '--processes',
    '2',
    '--process-ports',
    `${ports[0]}`,
    '--admin',
    `127.0.0.1:${admin}`,
    '--audit-log',
    audit,
    '--stop-delay',
    '1h',
  ];

  const refused = await start(host, [...flags, '--auth']).finished;
  expect(refused.code).toBe(1);
  expect(refused.stderr).toMatch(/\nflotilla: --auth needs --master-key.*\n$/);
  const other = http.createServer().listen(ports[1], '127.0.0.1');
  await once(other, 'listening');
  const blocked = await start(host, flags).finished;
  other.close();
  expect(blocked.code).toBe(1);
  expect(blocked.stderr).toContain(`cannot listen on 127.0.0.1:${ports[1]}: the port is in use`);
  expect(existsSync(host.directory)).toBe(false);

  const running = start(host, [...flags, ...certificates.flagsOf('n1')]);
  const answered = new Set<string>();
  const haveBothAnswered = async () => {
    const { text } = await get(admin, '/_flotilla/console/settings', ca);
    if (text !== '') answered.add((JSON.parse(text) as { node: string }).node);
    return answered.size === 2;
  };
  await until('both processes have got a connection', haveBothAnswered, TIMEOUT_MS);
  expect((await get(host.httpPort, '/metrics', ca)).status).toBe(404);
  await until('it is ready', async () => (await get(host.httpPort, '/readyz', ca)).status === 200);
  await untilListed(host, ports, ca);
  expect((await get(ports[1] as number, '/readyz')).status).toBe(400);

  // With their metrics, the supervisor learns at once that one of them was asked for its health.
  expect((await get(admin, '/metrics', ca)).text).toContain('{process="n1.2"}');

  running.child.kill('SIGHUP');
  await until('SIGHUP is logged', () => running.stderr.includes('SIGHUP: the node goes on'));
  running.child.kill('SIGTERM');
  await until(
    'it is not ready',
    async () => (await get(host.httpPort, '/readyz', ca)).status === 503,
  );
  // Both serve on for the delay, whichever of them was asked for its health.
  answered.clear();
  await until('both processes serve on', haveBothAnswered, TIMEOUT_MS);
  expect(await running.end('SIGTERM')).toMatchObject({ code: 1 });
  expect(running.stderr).not.toContain('started again');

  const verified = await new FlotillaProcess(['audit', 'verify', audit]).finished;
  expect(verified.code).toBe(0);
  expect(verified.stdout).toMatch(/process-2: Records 1 to \d+ are intact/);
});
