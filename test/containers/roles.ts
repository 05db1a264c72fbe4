import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { parse } from 'yaml';
import { blockWith } from '../support/manual.ts';
import { clear, k, UPGRADE, untilWhole } from './kubernetes.ts';
import { IMAGE, inWork } from './places.ts';
import { sh, untilSuccess } from './shell.ts';

/** It has only the variables of the chart. The SDK's own provider signs it in. */
const PROGRAM = `import { fromTokenFile } from '/opt/flotilla/dist/vendor/aws-credentials.mjs';
  import { signedHeaders } from '/opt/flotilla/dist/platform/sigv4/index.js';
  const key = await fromTokenFile()().catch(({ name }) => console.log(name));
  const url = new URL(process.env.AWS_ENDPOINT_URL_DYNAMODB), body = Buffer.from('{}');
  const own = { 'content-type': 'application/x-amz-json-1.0', 'x-amz-target': 'DynamoDB_20120810.ListTables' };
  const headers = key && signedHeaders({ method: 'POST', url, headers: own, body }, key, Date.now());
  if (key) console.log(await (await fetch(url, { method: 'POST', headers, body })).text());`;

/** A running cluster gets a role, and pods sign in with the tokens of their service accounts. */
export async function roles(): Promise<void> {
  await clear();
  await sh(blockWith('kubernetes.md', '--create-namespace'));
  await sh(
    `${UPGRADE} --set accessKeys.billing.policy=read-write --set 'accessKeys.billing.serviceAccounts={default}'`,
  );
  await untilWhole(3);
  await k('create serviceaccount other');
  assert.equal(await outputOf('default'), '{"TableNames":[]}');
  assert.equal(await outputOf('other'), 'AccessDenied');
  assert.equal(await outputOf('default', 'another-service'), 'AccessDenied');
  await sh(`${UPGRADE} --set 'accessKeys.billing.serviceAccounts={flotilla/other}'`);
  assert.deepEqual(
    [await outputOf('default'), await outputOf('other')],
    ['AccessDenied', '{"TableNames":[]}'],
  );
}

/** Runs the pod of the manual. */
async function outputOf(serviceAccountName: string, audience?: string): Promise<string> {
  const pod = parse(blockWith('kubernetes.md', 'kind: Pod'));
  const parts = blockWith('kubernetes.md', 'serviceAccountToken');
  const { envFrom, volumes } = parse(
    audience ? parts.replace(/(?<=audience: )[\w.]+/, audience) : parts,
  );
  const command = ['node', '--input-type=module', '--eval', PROGRAM];
  Object.assign(pod.spec.containers[0], { image: IMAGE.present, command, envFrom });
  Object.assign(pod.spec, { restartPolicy: 'Never', serviceAccountName, volumes });
  writeFileSync(inWork('run/shop.json'), JSON.stringify(pod));
  await k(`create --filename ${inWork('run/shop.json')}`);
  await untilSuccess("kubectl --namespace flotilla get pod shop | grep -E 'Completed|Error'");
  const output = await k('logs shop');
  await k('delete pod shop');
  return output;
}
