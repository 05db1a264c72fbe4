import { optional, required, structure } from '../decode/collections.ts';
import { string } from '../decode/shape.ts';
import { jsonBytes } from '../encode/body.ts';
import { ofResource, tableOfArn } from '../plan/resource.ts';
import { operation } from '../request/operation.ts';

const input = ofResource(
  structure('ListTagsOfResourceInput', {
    ResourceArn: required(string({ min: 1, max: 1283 })),
    NextToken: optional(string()),
  }),
);

export const listTagsOfResource = operation(
  'ListTagsOfResource',
  input,
  async ({ ResourceArn: arn }, call) => {
    const table = await tableOfArn(call, arn);
    return jsonBytes({
      Tags: table.spec.tags.map(({ key, value }) => ({ Key: key, Value: value })),
    });
  },
);
