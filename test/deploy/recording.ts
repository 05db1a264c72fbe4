import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { run } from './programs.ts';

export const SCRAPE_MS = 15_000;

/** The responses to GET /metrics by the names of the nodes. Undefined: a node did not answer. */
export type Scrape = ReadonlyMap<string, string | undefined>;

/** Scrapes of a cluster, which promtool plays to the alert rules. */
export class Recording {
  readonly #series = new Map<string, string[]>();
  #scrapes = 0;

  add(scrape: Scrape): void {
    for (const [instance, text] of scrape) {
      const samples = `up ${text ? 1 : 0}\n${text ?? ''}`.matchAll(/^(\w+)(?:\{(.*)\})? (\S+)$/gm);
      for (const [, name = '', labels = '', value] of samples) {
        const series = `${name}{job="flotilla",instance="${instance}",${labels}}`;
        const values = this.#series.get(series) ?? [];
        // The time of promtool begins at 0.
        const origin = name.endsWith('_timestamp_seconds') ? Date.now() / 1000 : 0;
        values[this.#scrapes] = `${Number(value) - origin}`;
        this.#series.set(series, values);
      }
    }
    this.#scrapes++;
  }

  /** Exactly these alerts have fired at some time. Each is given as `Name`, or as `Name node`. */
  expectAlerts(...alerts: readonly string[]): void {
    const fired = 'max_over_time(ALERTS{alertstate="firing"}[1h])';
    const expr = `group by (alertname, node) (label_join(${fired}, "node", "", "instance", "peer"))`;
    const samples = alerts.map((alert) => {
      const [name, node] = alert.split(' ');
      return { labels: `{alertname="Flotilla${name}"${node ? `,node="${node}"` : ''}}`, value: 1 };
    });
    this.#test([{ expr, samples }]);
  }

  /** Each query has a result at the end of the recording. */
  expectResults(queries: readonly string[]): void {
    this.#test(queries.map((query) => ({ expr: `absent(${query})`, samples: [] })));
  }

  #test(cases: readonly { readonly expr: string; readonly samples: readonly object[] }[]): void {
    const interval = `${SCRAPE_MS}ms`;
    const end = `${(this.#scrapes - 1) * SCRAPE_MS}ms`;
    const input = Array.from(this.#series, ([series, values]) => ({
      series,
      values: Array.from({ length: this.#scrapes }, (_, i) => values[i] ?? 'stale').join(' '),
    }));
    const queries = cases.map(({ expr, samples }) => ({
      expr,
      eval_time: end,
      exp_samples: samples,
    }));
    const document = {
      rule_files: [resolve('deploy/monitoring/alerts.yaml')],
      evaluation_interval: interval,
      tests: [{ interval, input_series: input, promql_expr_test: queries }],
    };
    const directory = mkdtempSync(join(tmpdir(), 'flotilla-alerts-'));
    try {
      writeFileSync(join(directory, 'test.json'), JSON.stringify(document));
      run('promtool', 'test', 'rules', join(directory, 'test.json'));
    } finally {
      rmSync(directory, { recursive: true });
    }
  }
}
