import { required, structure } from '../decode/collections.ts';
import { string } from '../decode/shape.ts';
import { ofResource } from '../plan/resource.ts';
import { changeTags, planTags, TAGS_CHANGED, tagList } from '../plan/tags.ts';
import { operation } from '../request/operation.ts';

const input = ofResource(
  structure('TagResourceInput', {
    ResourceArn: required(string({ min: 1, max: 1283 })),
    Tags: required(tagList),
  }),
);

export const tagResource = operation(
  'TagResource',
  input,
  async ({ ResourceArn, Tags }, call) => changeTags(call, ResourceArn, planTags(Tags), []),
  () => TAGS_CHANGED,
);
