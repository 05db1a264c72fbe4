/** The program of the floor. It prints a line when it has begun, and parses and compresses orders until it is killed. */
import { writeSync } from 'node:fs';
import { gzipSync } from 'node:zlib';
import { itemOf } from '../../shapes.ts';

const lines = Array.from({ length: 500 }, (_, i) => JSON.stringify(itemOf('order', i)));
writeSync(1, 'begun\n');
for (;;) gzipSync(lines.map((line) => JSON.stringify(JSON.parse(line))).join('\n'));
