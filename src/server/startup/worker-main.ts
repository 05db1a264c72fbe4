// The program of a worker, which scripts/bundle.mjs makes into one text.
import { serveRoutines } from '../../base/workers/index.ts';
import { ROUTINES } from '../../cluster/jobs/index.ts';
import { NODE_CODEC } from '../../platform/object-store/index.ts';
import { serveNode } from '../../platform/workers/index.ts';
import { ITEM_FORMATS } from './item-formats.ts';

serveNode((send) => serveRoutines(ROUTINES, { codec: NODE_CODEC, formats: ITEM_FORMATS }, send));
