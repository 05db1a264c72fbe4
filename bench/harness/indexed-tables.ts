import { DynamoDbSystem } from '../systems/dynamodb-system.ts';
import type { Flotilla } from '../systems/flotilla.ts';
import { quiet } from './proc.ts';
import type { Settings } from './settings.ts';

/** With this many different values, nearly every write changes its entries in the indexes. */
const SPREAD = 1_000_000_000;

export interface IndexedTable {
  readonly name: string;
  /** The attributes that have a global index. */
  readonly indexed: readonly string[];
  /** The number of items at the beginning, if it is not that of the settings. */
  readonly items?: number;
  /** Whether the writes make new items. Otherwise they replace those that are there. */
  readonly adds?: boolean;
  /** How many different values each indexed attribute has. */
  readonly values?: number;
}

/** Creates and fills these tables in one cluster. Each of them is a system of its own for the comparison. */
export async function fillIndexedTables(
  settings: Settings,
  { system, nodes }: Flotilla,
  tables: readonly IndexedTable[],
): Promise<DynamoDbSystem[]> {
  const filled: DynamoDbSystem[] = [];
  for (const { name, indexed, items = settings.keys, adds, values = SPREAD } of tables) {
    const own = { ...settings, table: name.replace(/\W+/g, '-'), keys: items, indexValues: values };
    const table = new DynamoDbSystem(name, own, system.ports, nodes);
    await table.createTable(indexed);
    console.log(`${name}: writing ${items} items`);
    await table.fill();
    await quiet(system.pids);
    filled.push(
      adds ? new DynamoDbSystem(name, { ...own, keys: SPREAD }, system.ports, nodes) : table,
    );
  }
  return filled;
}
