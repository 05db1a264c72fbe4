import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { expect, test } from 'vitest';
import { utf8Text } from '../../../src/base/bytes/index.ts';
import { SimRandom } from '../../../src/sim/index.ts';
import {
  type ControllerCommand,
  ControllerMachine,
  encodeControllerCommand,
} from '../../../src/state/controller/index.ts';
import { LAST_RELEASED, RELEASED, releasedTree } from '../../support/released.ts';
import { seeds } from '../../support/seeds.ts';
import { nodes } from './support.ts';
import { nextCommands } from './wide-history.ts';

test.each(seeds(8))(
  '[V3] [C17] the controller of the last release and the present one store and return the same at its level, seed %i',
  async (seed) => {
    const entry = join(releasedTree(RELEASED[LAST_RELEASED]), 'dist/state/controller/index.js');
    const released: { ControllerMachine: typeof ControllerMachine } = await import(
      pathToFileURL(entry).href
    );
    const machines = [new ControllerMachine(), new released.ControllerMachine()] as const;
    const apply = (command: ControllerCommand) => {
      const [own, wanted] = machines.map((machine) => {
        const { writes, result } = machine.apply(encodeControllerCommand(command));
        const texts = writes.map(({ key, value }) => `${key} ${value && utf8Text(value)}`);
        return [utf8Text(result), ...texts.sort()];
      });
      expect(own).toEqual(wanted);
    };
    apply({ kind: 'form', clusterId: 'aa', nodes: nodes(4) });
    const incarnations = nodes(4).map(({ incarnation }) => incarnation);
    apply({ kind: 'raise-level', level: LAST_RELEASED, incarnations });
    const random = new SimRandom(seed, 'pieces');
    for (let step = 0; step < 300; step++) {
      for (const command of nextCommands(machines[0].map, random)) apply(command);
      if (random.once(10)) apply({ kind: 'place', down: [], dead: [] });
      for (const { id: group, plan, replicas, changing } of machines[0].map.groups) {
        if (!changing || random.once(2)) continue;
        apply({
          kind: 'members-settled',
          group,
          plan,
          replicas: replicas.map((one) => one.replica),
        });
      }
    }
  },
);
