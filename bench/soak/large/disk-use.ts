import { engineBytes, print, type Row } from './scene.ts';

/** The figures of release 0.1.0 for 1.5 GB of items of 1 KB. */
const WRITTEN_MAX = 12.8;
const STORED_MAX = 2;

/** The bytes that the fill has cost on each node, for each byte of the items. */
export const diskUse: Row = (scene) => {
  const { stage, itemBytes, writtenBytes } = scene;
  const stored = engineBytes(scene).map((bytes) => bytes / itemBytes);
  const written = writtenBytes / stored.length / itemBytes;
  print('size of the engine per byte of items', ...stored.map((one) => one.toFixed(2)));
  stage.verdicts.atMost('bytes written to the device per byte', written, WRITTEN_MAX, '', 1);
  stage.verdicts.atMost('bytes stored per byte', Math.max(...stored), STORED_MAX, '', 2);
  return Promise.resolve();
};
