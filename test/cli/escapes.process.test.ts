import { writeFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { startCluster, startTrigger } from '../../src/index.ts';
import { until } from '../process/processes.ts';
import { Shell } from '../tools/transfer/support.ts';
import { definitionOf } from '../tools/triggers/scene.ts';

const FOREIGN = 'a\u001b[2J\u202eb';
const ESCAPED = 'a\\u001b[2J\\u202eb';

test('apply, the doctor, an import and a refused option escape the names that others have chosen', async () => {
  await using cluster = await startCluster({ nodes: 1, tables: [definitionOf('orders')] });
  const shell = new Shell({ FLOTILLA_ENDPOINT: cluster.clientConfig.endpoint });
  const outputOf = async (command: string) => {
    const { stdout, stderr } = await shell.run(`flotilla ${command}`);
    expect(stdout + stderr).not.toMatch(/[^\n\P{Cc}]|\p{Bidi_Control}/u);
    return stdout + stderr;
  };
  const { StreamSpecification: _, ...table } = definitionOf('ships');
  const TimeToLiveSpecification = { AttributeName: FOREIGN, Enabled: true };
  const Ships = { Type: 'AWS::DynamoDB::Table', Properties: { ...table, TimeToLiveSpecification } };
  writeFileSync(shell.path('template.json'), JSON.stringify({ Resources: { Ships } }));
  writeFileSync(shell.path('rows.json'), JSON.stringify({ id: { S: 'a' }, n: { N: FOREIGN } }));
  for (const command of [
    'apply template.json --stack shop --dry-run',
    'import rows.json --table orders',
    `undo orders --to now --from '${FOREIGN}'`,
  ])
    expect(await outputOf(command)).toContain(ESCAPED);

  const options = { ...cluster.clientConfig, table: 'orders', name: FOREIGN, handler() {} };
  await (await startTrigger(options)).stop();
  await until('the doctor names the trigger', async () =>
    (await outputOf('doctor --checks triggers --all')).includes(ESCAPED),
  );
});
