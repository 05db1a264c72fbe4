import { expect, it } from 'vitest';
import { utf8, utf8Text } from '../../../src/base/bytes/index.ts';
import { formForReceiver, JsonBuffer } from '../../../src/state/item/index.ts';

it('has the JSON of items in both forms, and reuses its memory once it has grown', () => {
  const texts = [10, 3_000, 0, 400_000, 2_000].map((n) => `{"v":{"S":"${'x'.repeat(n)}"}}`);
  const buffer = new JsonBuffer();
  const read = (isCompact: boolean) => {
    buffer.clear();
    const added = texts.map((text) =>
      buffer.add(formForReceiver({ json: utf8(text), size: 1 }, isCompact)),
    );
    expect(added.map((json) => utf8Text(json))).toEqual(texts);
    return added.map((json) => json.buffer);
  };
  read(false);
  read(true);
  expect(new Set([...read(true), ...read(true)]).size).toBe(1);
});
