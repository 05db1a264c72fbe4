import { CHECKS } from '../../../src/server/doctor/index.ts';
import { complaintsOf, untilGreen } from './doctor.ts';
import type { Scene } from './scene.ts';
import { scan } from './shop/workload.ts';
import type { Oracle } from './violations.ts';

/** The doctor remembers a slow disk for up to two minutes. */
const GREEN_SECONDS = 150;

/** Runs the oracles that need the cluster at rest. */
export async function verify({ deployment, shop, violations, output }: Scene): Promise<void> {
  const { main, regions, directory } = deployment;
  const check = (oracle: Oracle, what: string, work: () => Promise<unknown>) => {
    output.say(`checking ${what}`);
    return violations.attempt(oracle, work);
  };
  // This takes minutes, and so runs beside the scans.
  const store = check('files', 'the backup store', async () => {
    await deployment.backups.finish();
    await main.flotilla('backup', 'verify');
    await main.flotilla('backup', 'drill', '--tables', 'accounts', '--scratch', directory);
  });
  await check('regions', 'that the regions agree', () =>
    main.flotilla('regions', 'compare', 'sessions', '--peers', main.path('peers.toml')),
  );
  await check('writes', 'the orders, their indexes and the trigger', () =>
    shop.orders.verify(main.api),
  );
  await check('writes', 'the accounts', () =>
    shop.accounts.books.checkTable(scan(main.api, 'accounts')),
  );
  await check('writes', 'the products', () => shop.products.verify(main.api));
  await check('indexes', 'the vector index', async () => {
    const args = ['--checks', 'indexes', '--table', 'products', '--all-items'];
    for (const complaint of await complaintsOf(main, ...args)) violations.add('indexes', complaint);
  });
  await store;
  await check('writes', 'the campaigns', () => shop.campaigns.verify(main.api));
  for (const region of regions) {
    await check('regions', `the sessions in ${region.name}`, () =>
      shop.sessions.verify(region.api),
    );
    await check('health', `the health of ${region.name}`, async () => {
      // Comparing the indexes is too costly to repeat while waiting.
      await untilGreen(
        region,
        CHECKS.filter((name) => name !== 'indexes'),
        GREEN_SECONDS,
      );
      await untilGreen(region, ['indexes'], 0);
    });
    for (const { name, audit } of region.members)
      await check('files', `the audit log of ${name}`, () =>
        region.flotilla('audit', 'verify', audit),
      );
  }
}
