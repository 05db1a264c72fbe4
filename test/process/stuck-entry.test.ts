import { afterEach, expect, test } from 'vitest';
import { type ClusterNode, call, PROGRAM, ProcessCluster, until } from './processes.ts';

/** Makes the removal of the attribute `poison` block for ever, without using the processor. */
const FAULT = `
  const remove = Map.prototype.delete;
  Map.prototype.delete = function (key) {
    if (key === 'poison') Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0);
    return remove.call(this, key);
  };`;
const FAULTY = [
  process.execPath,
  '--import',
  `data:text/javascript,${encodeURIComponent(FAULT)}`,
  PROGRAM,
];
const STUCK =
  /"node":"n1",.*"msg":"entry (\d+:\d+:\d+) is stuck: group \d+, index \d+, term \d+, table (\S+)\./;

let cluster: ProcessCluster;
afterEach(() => cluster.stop());

test('[V8] a stuck entry is logged, also during replay, and can be skipped', async () => {
  cluster = await ProcessCluster.create(1);
  const [node] = cluster.nodes as [ClusterNode];
  const start = () => cluster.startNode(node, undefined, FAULTY);
  const killWhenStuck = async () => {
    await until('the entry is logged', () => cluster.process(node).stderr.includes('is stuck'));
    const { stderr } = await cluster.process(node).end('SIGKILL');
    const [, entry = '', table] = STUCK.exec(stderr) ?? expect.unreachable(stderr);
    return { entry, table };
  };
  start();
  await cluster.ready();
  await cluster.createTable('ships');
  const [TableName, Key] = ['ships', { pk: { S: 'a' } }];
  const Item = { ...Key, poison: { S: 'x' } };
  await call(node.httpPort, 'PutItem', { TableName, Item });
  call(node.httpPort, 'UpdateItem', { TableName, Key, UpdateExpression: 'REMOVE poison' }).catch(
    () => {},
  );
  const { entry, table } = await killWhenStuck();
  expect(table).toBe('ships');
  start();
  // The groups replay in any order, and the name is in the controller's log.
  expect(await killWhenStuck()).toEqual({ entry, table: expect.toBeOneOf(['ships', '#1']) });

  for (const skip of [['--skip-entry', entry], []]) {
    cluster.nodeArguments = skip;
    start();
    await cluster.ready();
    expect(await cluster.scan(node, TableName)).toEqual(new Map([['a', Item]]));
    expect(await cluster.process(node).end('SIGTERM')).toMatchObject({ code: 0 });
  }
});
