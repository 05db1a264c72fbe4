/** The process of one `Installation`. It sets the shop up as the endurance run does, sends its calls, and measures. */
import { join } from 'node:path';
import { PRELOAD } from '../counts/preloaded.ts';
import type { Sample } from '../harness/comparison.ts';
import { processorSeconds, sleep } from '../harness/proc.ts';
import { giveUp } from '../harness/processes.ts';
import { makeDirectory } from '../harness/settings.ts';
import { Deployment } from '../soak/endurance/deployment.ts';
import { untilGreen } from '../soak/endurance/doctor.ts';
import { Output } from '../soak/endurance/output.ts';
import type { Region } from '../soak/endurance/region.ts';
import { cacheOf, setUp } from '../soak/endurance/setup.ts';
import { Shop, type Wrap } from '../soak/endurance/shop/shop.ts';
import { catalogOf } from '../soak/endurance/shop/tables.ts';
import { Traffic } from '../soak/endurance/traffic.ts';
import { startTrigger } from '../soak/endurance/trigger.ts';
import { Violations } from '../soak/endurance/violations.ts';
import { load } from '../soak/large/device.ts';
import type { Network } from '../soak/network.ts';
import { countWork } from './counters.ts';
import type { Message, Plan, Round } from './messages.ts';

const ORDER_BYTES = 2_000;
const WARM_UP_CLIENTS = 4;
/** A round begins this long after its calls, so that connections are open, groups awake, and the work of the last round is done. */
const LEAD_MS = 1_500;

const SDK_ALONE: Wrap = (client) => client;

class Application {
  readonly #region: Region;
  readonly #shop: Shop;
  readonly #traffic: Traffic;
  readonly #withFailover: Wrap;

  static async start(plan: Plan, network: Network): Promise<Application> {
    const directory = makeDirectory(plan.parent);
    const output = new Output(join(directory, 'logs'));
    const deployment = new Deployment(network, join(directory, 'regions'), plan.released, output);
    const { main } = deployment;
    const catalog = catalogOf(plan.megabytes / 1000, ORDER_BYTES);
    for (const member of main.members) member.preloads = [PRELOAD];
    await setUp(deployment, catalog, cacheOf(plan, catalog), output, plan.tree);
    await untilGreen(main, ['groups', 'levels']);
    // The setup empties the page cache, which the few random reads of the rounds would take hours to fill.
    for (const { data } of main.members) load(join(data, 'engine', 'data.mdb'));
    const { withFailover } = (await import(join(plan.tree, 'dist/client.mjs'))) as {
      withFailover: Wrap;
    };
    const shop = new Shop(deployment, catalog, 1, new Violations(giveUp), withFailover);
    await startTrigger(main, plan.tree, shop.orders.deliveries, output);
    return new Application(main, shop, new Traffic(shop, output), withFailover);
  }

  private constructor(region: Region, shop: Shop, traffic: Traffic, withFailover: Wrap) {
    this.#region = region;
    this.#shop = shop;
    this.#traffic = traffic;
    this.#withFailover = withFailover;
  }

  /** V8 compiles code after a number of calls, which would take many minutes at the rate of the rounds. */
  async warmUp(seconds: number): Promise<void> {
    for (const wrap of [SDK_ALONE, this.#withFailover]) {
      this.#shop.use(wrap);
      await this.#traffic.saturating(WARM_UP_CLIENTS, () => sleep((1000 * seconds) / 2));
    }
  }

  async measure({ kind, rate, seconds, isStock, isCounted }: Round): Promise<Sample> {
    const pids = this.#region.members.map(({ pid }) => pid as number);
    const sample: Record<string, number> = {};
    const measure = async () => {
      const endCounts = isCounted ? await countWork(this.#region, pids) : undefined;
      this.#traffic.takeRecent();
      const [nodes, own, began] = [processorSeconds(pids), process.cpuUsage(), performance.now()];
      await sleep(1000 * seconds);
      const { latency, failed } = this.#traffic.takeRecent();
      if (failed > 0) giveUp(`${failed} calls have failed`);
      const units = rate > 0 ? latency.total : (performance.now() - began) / 1000;
      const { user, system } = process.cpuUsage(own);
      sample['µs, nodes'] = (1e6 * (processorSeconds(pids) - nodes)) / units;
      if (rate > 0) {
        sample['µs, application'] = (user + system) / units;
        sample['p50, ms'] = latency.percentileMs(0.5);
      }
      for (const [label, count] of (await endCounts?.()) ?? []) sample[label] = count / units;
    };
    this.#shop.use(isStock ? SDK_ALONE : this.#withFailover);
    if (rate === 0) await measure();
    else await this.#traffic.during(rate, () => sleep(LEAD_MS).then(measure), kind);
    return sample;
  }
}

let application: Application;

async function respond(message: Message): Promise<unknown> {
  if (message.type === 'measure') return application.measure(message.round);
  if (message.type === 'warm-up') await application.warmUp(message.seconds);
  else application = await Application.start(message.plan, message.network);
  return 'done';
}

process.on('message', async (message: Message) => process.send?.(await respond(message)));
process.on('disconnect', () => process.exit());
