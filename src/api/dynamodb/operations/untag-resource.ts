import { list, required, structure } from '../decode/collections.ts';
import { string } from '../decode/shape.ts';
import { ofResource } from '../plan/resource.ts';
import { changeTags, TAGS_CHANGED, tagKey } from '../plan/tags.ts';
import { operation } from '../request/operation.ts';

const input = ofResource(
  structure('UntagResourceInput', {
    ResourceArn: required(string({ min: 1, max: 1283 })),
    TagKeys: required(list(tagKey)),
  }),
);

export const untagResource = operation(
  'UntagResource',
  input,
  async ({ ResourceArn, TagKeys }, call) => changeTags(call, ResourceArn, [], TagKeys),
  () => TAGS_CHANGED,
);
