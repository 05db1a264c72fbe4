import { attributesOf } from '../../../../src/tools/formats/portable.ts';
import { dynamodb, pause } from '../../api/index.ts';
import { describeTable, writeAll } from '../calls.ts';
import { createTableInput, NEW_INDEX, NEW_TABLE } from '../tables/definition.ts';

export const SAMPLE_TABLE = 'Voyages';

const SHIPS = [
  'Albatross',
  'Borealis',
  'Cormorant',
  'Dolphin',
  'Equinox',
  'Fulmar',
  'Gannet',
  'Halcyon',
];
const PORTS = ['Lisbon', 'Bergen', 'Singapore', 'Valparaíso', 'Mombasa', 'Halifax', 'Busan'];
const CARGO = ['coffee', 'timber', 'copper', 'wool', 'tea', 'grain', 'salt', 'cocoa', 'paper'];
const VOYAGES = 240;
const FIRST_DEPARTURE_MS = Date.UTC(2025, 0, 3);
const BETWEEN_DEPARTURES_MS = 36 * 3_600_000;
const POLL_MS = 250;

export async function createSample(): Promise<void> {
  const departed = { name: 'departed', type: 'S' } as const;
  const input = createTableInput({
    ...NEW_TABLE,
    name: SAMPLE_TABLE,
    partition: { name: 'ship', type: 'S' },
    sort: departed,
    hasStream: true,
    indexes: [
      { ...NEW_INDEX, name: 'by-port', partition: { name: 'port', type: 'S' }, sort: departed },
    ],
  });
  await dynamodb('CreateTable', input);
  while ((await describeTable(SAMPLE_TABLE)).TableStatus === 'CREATING') await pause(POLL_MS);
  const items = Array.from({ length: VOYAGES }, (_, i) => attributesOf(voyage(i), 'voyage'));
  await writeAll(
    SAMPLE_TABLE,
    items.map((Item) => ({ PutRequest: { Item } })),
  );
}

function voyage(i: number) {
  const pick = (list: readonly string[], step: number) => list[(i * step) % list.length];
  return {
    ship: pick(SHIPS, 1),
    departed: new Date(FIRST_DEPARTURE_MS + i * BETWEEN_DEPARTURES_MS).toISOString().slice(0, 10),
    port: pick(PORTS, 3),
    tons: (2_000 + ((i * 7_919) % 38_000)) / 10,
    arrived: i % 11 !== 3 && i < VOYAGES - SHIPS.length,
    cargo: new Set([pick(CARGO, 2), CARGO[Math.floor(i / SHIPS.length) % CARGO.length]]),
    crew: { officers: 3 + (i % 3), sailors: 9 + ((i * 5) % 13) },
  };
}
