import { visibleStatus } from '../../../state/controller/index.ts';
import { required, structure } from '../decode/collections.ts';
import { boolean, type Decoded, string } from '../decode/shape.ts';
import { managedTableName } from '../decode/table-name.ts';
import { jsonBytes } from '../encode/body.ts';
import { validationError } from '../errors.ts';
import { describedTable, failureError, tableInUse } from '../plan/table.ts';
import { operation } from '../request/operation.ts';

const TableName = required(managedTableName());

export const describeTimeToLive = operation(
  'DescribeTimeToLive',
  structure('DescribeTimeToLiveInput', { TableName }),
  async (parameters, call) => {
    const { timeToLive } = (await describedTable(call, parameters.TableName)).spec;
    return jsonBytes({
      TimeToLiveDescription: timeToLive
        ? { AttributeName: timeToLive.attribute, TimeToLiveStatus: 'ENABLED' }
        : { TimeToLiveStatus: 'DISABLED' },
    });
  },
);

const specification = structure('TimeToLiveSpecification', {
  Enabled: required(boolean()),
  AttributeName: required(string({ min: 1, max: 255 })),
});

/** DynamoDB refuses a second change within an hour, which only gets in the way of tests. */
export const updateTimeToLive = operation(
  'UpdateTimeToLive',
  structure('UpdateTimeToLiveInput', {
    TableName,
    TimeToLiveSpecification: required(specification),
  }),
  async (parameters, call) => {
    const { AttributeName: attribute, Enabled } = parameters.TimeToLiveSpecification;
    const { database } = call;
    const table = await describedTable(call, parameters.TableName);
    if (visibleStatus(table) !== 'ACTIVE') throw tableInUse(table);
    const present = table.spec.timeToLive?.attribute;
    if (present !== undefined && present !== attribute) {
      throw validationError(
        `TimeToLive is active on a different AttributeName: current AttributeName is ${present}`,
      );
    }
    if (Enabled === (present !== undefined))
      throw validationError(`TimeToLive is already ${Enabled ? 'enabled' : 'disabled'}`);
    const outcome = await (Enabled
      ? database.catalogue.alterTable(
          table,
          { timeToLive: { attribute, id: 0 } },
          [],
          undefined,
          call,
        )
      : database.catalogue.alterTable(table, {}, ['timeToLive'], undefined, call));
    if (outcome.kind === 'busy') throw tableInUse(outcome.table);
    if (outcome.kind !== 'altered') throw failureError(outcome, 'write');
    return responseTo(parameters.TimeToLiveSpecification);
  },
  (_, parameters) => responseTo(parameters.TimeToLiveSpecification),
);

function responseTo({ AttributeName, Enabled }: Decoded<typeof specification>): Uint8Array {
  return jsonBytes({ TimeToLiveSpecification: { AttributeName, Enabled } });
}
