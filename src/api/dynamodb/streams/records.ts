import { concatBytes, utf8 } from '../../../base/bytes/index.ts';
import type { ShardEpoch, Stream } from '../../../state/controller/index.ts';
import { attributeMapText, sizeOfItem } from '../../../state/item/index.ts';
import type { JournalRecord } from '../../../state/store/index.ts';
import type { ArnScope } from '../../policy/index.ts';
import { keyOfStorageKey } from '../key-attributes.ts';
import { eventIdOf, sequenceNumberOf, streamRegion } from '../stream-names.ts';

const SOURCE = '"eventVersion":"1.1","eventSource":"aws:dynamodb"';
const SERVICE = ',"userIdentity":{"PrincipalId":"dynamodb.amazonaws.com","Type":"Service"}';
const NEW_IMAGE = utf8(',"NewImage":');
const OLD_IMAGE = utf8(',"OldImage":');
const END = utf8('}}');

/** The JSON of a `Record`. The images go in as they are stored. */
export function recordJson(
  arnScope: ArnScope,
  stream: Stream,
  segment: ShardEpoch,
  record: JournalRecord,
): Uint8Array {
  const { position, existed, exists, oldImage, newImage } = record;
  const keys = keyOfStorageKey(stream, record.key);
  const name = existed ? (exists ? 'MODIFY' : 'REMOVE') : 'INSERT';
  const head =
    `{"eventID":"${eventIdOf(stream, segment, position)}","eventName":"${name}",${SOURCE}` +
    `,"awsRegion":"${streamRegion(arnScope)}"${record.isByService ? SERVICE : ''},"dynamodb":{` +
    `"ApproximateCreationDateTime":${Math.floor(record.time / 1000)},` +
    `"SequenceNumber":"${sequenceNumberOf(segment, position)}",` +
    `"SizeBytes":${sizeOfItem(keys) + record.size},"StreamViewType":"${stream.view}",` +
    `"Keys":${attributeMapText(keys)}`;
  return concatBytes([
    utf8(head),
    ...(newImage ? [NEW_IMAGE, newImage] : []),
    ...(oldImage ? [OLD_IMAGE, oldImage] : []),
    END,
  ]);
}
