import { readdirSync } from 'node:fs';
import { monitorEventLoopDelay } from 'node:perf_hooks';
import { anonymousMib, sleep } from '../../harness/proc.ts';
import { run } from '../../harness/processes.ts';
import { vitalsAt } from '../vitals.ts';
import { MIB } from './limits.ts';
import type { Region } from './region.ts';
import { BACKLOGS, type Mark, type ProcessSample, type Sample } from './samples.ts';
import type { Scene } from './scene.ts';
import type { Traffic } from './traffic.ts';

const SAMPLE_MS = 2_000;
const REPORT_MS = 30_000;
const DRAIN_SECONDS = 60;

/** The disk space of directories. A file that disappears meanwhile makes `du` exit with 1. */
export async function diskMib(...directories: readonly string[]): Promise<number> {
  const text = await run('du', ['-skc', ...directories], { LC_ALL: 'C' }, undefined, [0, 1]);
  return Number(/(\d+)\s+total\s*$/.exec(text)?.[1]) / 1024;
}

/** Samples the calls, the processes and the metrics of the nodes, and records when events happen. */
export class Monitor {
  readonly samples: Sample[] = [];
  readonly marks: Mark[] = [];
  peakDiskMib = 0;
  readonly #scene: Scene;
  readonly #traffic: Traffic;
  readonly #triggerPid: number | undefined;
  readonly #cache: string;
  readonly #scrapers: readonly (() => Promise<string[]>)[];
  readonly #began = performance.now();
  readonly #delay = monitorEventLoopDelay({ resolution: 20 });
  readonly #timers = [
    setInterval(() => void this.#sample(), SAMPLE_MS),
    setInterval(() => void this.#report(), REPORT_MS),
  ];

  constructor(scene: Scene, traffic: Traffic, triggerPid: number | undefined, cache: string) {
    this.#scene = scene;
    this.#traffic = traffic;
    this.#triggerPid = triggerPid;
    this.#cache = cache;
    this.#scrapers = scene.deployment.regions.map(scraperOf);
    this.#delay.enable();
  }

  get seconds(): number {
    return (performance.now() - this.#began) / 1000;
  }

  async mark<T>(name: string, work: () => Promise<T>): Promise<T> {
    const mark: Mark = { name, from: this.seconds };
    this.marks.push(mark);
    this.#scene.output.say(`${name} begins`);
    const result = await work();
    mark.to = this.seconds;
    this.#scene.output.say(`${name} took ${(mark.to - mark.from).toFixed(0)} s`);
    return result;
  }

  /** Waits without a load until the backlogs are gone. Those that stay are violations. */
  async drain(): Promise<void> {
    const from = this.seconds;
    let left = Object.entries(BACKLOGS).filter(([, { atRest }]) => atRest !== undefined);
    while (left.length > 0 && this.seconds < from + DRAIN_SECONDS) {
      await sleep(SAMPLE_MS);
      const last = this.samples.at(-1);
      if (last && last.seconds > from)
        left = left.filter(
          ([name, { atRest = 0 }]) => (last.backlogs[name] ?? Number.POSITIVE_INFINITY) > atRest,
        );
    }
    for (const [name] of left)
      this.#scene.violations.add(
        'backlogs',
        `${name} is ${this.samples.at(-1)?.backlogs[name]} at rest`,
      );
  }

  async stop(): Promise<void> {
    for (const timer of this.#timers) clearInterval(timer);
    await this.#report();
  }

  async #sample(): Promise<void> {
    const { deployment, shop, output } = this.#scene;
    const { seconds } = this;
    const { latency, failed } = this.#traffic.takeRecent();
    const { calls } = this.#traffic;
    const driverDelayMs = this.#delay.max / 1e6;
    this.#delay.reset();
    const metrics = (await Promise.all(this.#scrapers.map((scrape) => scrape()))).flat().join('\n');
    const backlogs = Object.entries(BACKLOGS).map(([name, { metric }]) => [
      name,
      metric ? highest(metrics, metric) : shop.orders.deliveries.lagSeconds,
    ]);
    const sample = {
      seconds,
      latency:
        latency.total > 0
          ? {
              p50: latency.percentileMs(0.5),
              p99: latency.percentileMs(0.99),
              max: latency.percentileMs(1),
            }
          : undefined,
      failed,
      calls,
      driverDelayMs,
      processes: [
        ...deployment.members.flatMap(({ name, pid, data }) => sampleOf(name, pid, data)),
        ...sampleOf('trigger', this.#triggerPid),
        ...sampleOf('shop', process.pid),
      ],
      backlogs: Object.fromEntries(backlogs),
      streamMib: highest(metrics, 'flotilla_stream_bytes'),
    };
    this.samples.push(sample);
    output.append('samples.jsonl', `${JSON.stringify({ time: new Date(), ...sample })}\n`);
  }

  async #report(): Promise<void> {
    const { deployment, output } = this.#scene;
    const disk = await diskMib(deployment.directory, this.#cache, output.directory);
    this.peakDiskMib = Math.max(this.peakDiskMib, disk);
    const recent = this.samples.slice(-REPORT_MS / SAMPLE_MS);
    const slowest = Math.max(0, ...recent.map(({ latency }) => latency?.max ?? 0));
    const failed = recent.reduce((sum, sample) => sum + sample.failed, 0);
    const memory = recent.at(-1)?.processes.map((one) => `${one.name} ${one.memory?.toFixed(0)}`);
    output.say(
      `slowest call ${slowest.toFixed(0)} ms, ${failed} failed; MiB: ${memory?.join(', ')}, disk ${disk.toFixed(0)}`,
    );
  }
}

/** Returns a function that fetches the metrics of all nodes. A node that does not respond in time has none. */
function scraperOf(region: Region): () => Promise<string[]> {
  const get = region.getter('prometheus', 0.75 * SAMPLE_MS);
  return () => Promise.all(region.members.map((member) => get(member, '/metrics').catch(() => '')));
}

/** The highest value of a metric with any labels. Bytes are converted to MiB. */
function highest(metrics: string, name: string): number | undefined {
  const lines = metrics.matchAll(new RegExp(`^${name}(?:\\{.*\\})? (\\S+)$`, 'gm'));
  const values = Array.from(lines, ([, value]) => Number(value));
  return values.length > 0 ? Math.max(...values) / (name.endsWith('_bytes') ? MIB : 1) : undefined;
}

function sampleOf(name: string, pid: number | undefined, data?: string): ProcessSample[] {
  if (pid === undefined) return [];
  try {
    const count = (folder: string) => readdirSync(`/proc/${pid}/${folder}`).length;
    const files = data === undefined ? undefined : vitalsAt(pid, data);
    const sizes = files && { engine: files.engineMib, log: files.logMib };
    return [
      {
        name,
        pid,
        memory: anonymousMib(pid),
        'open files': count('fd'),
        threads: count('task'),
        ...sizes,
      },
    ];
  } catch {
    // The process is exiting.
    return [];
  }
}
