import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { chartOf } from './chart.ts';
import { featuresOf } from './features.ts';
import { headlineOf } from './headline.ts';
import { partOf } from './parts.ts';
import type { Report } from './report.ts';
import { scalingChartOf } from './scale-out.ts';

const FIGURES = 'docs/benchmarks.json';
const PART = /(<!-- ([\w-]+): written by bench\/report -->\n)[\s\S]*?(<!-- end of \2 -->)/g;

/** Adds results to the stored figures, and writes the charts and the marked parts of the pages from all of them. */
export function publish(tree: string, results: Report): void {
  const report = { ...readReport(tree), ...results };
  // The rounds of each subject stand on one line. They are stored first, since a page may lack a figure.
  const json = JSON.stringify(report, undefined, 1).replace(/\{\n *"name"[^}]*\}/g, (flat) =>
    flat.replace(/\n */g, ' '),
  );
  writeFileSync(join(tree, FIGURES), `${json}\n`);
  for (const [path, text] of Object.entries(filesOf(tree, report)))
    writeFileSync(join(tree, path), text);
}

export function readReport(tree: string): Report {
  return JSON.parse(readFileSync(join(tree, FIGURES), 'utf8')) as Report;
}

/** The texts of the files that show the figures, by their paths. */
export function filesOf(tree: string, report: Report): Record<string, string> {
  const textOf = (name: string) => {
    if (name === 'headline') return headlineOf(report);
    if (name === 'features') return featuresOf(report);
    const published = report[name];
    return published ? partOf(name, published) : 'This has not been measured.';
  };
  const pageOf = (path: string) =>
    readFileSync(join(tree, path), 'utf8').replace(
      PART,
      (_, begin, name, end) => `${begin}\n${textOf(name)}\n\n${end}`,
    );
  return {
    'README.md': pageOf('README.md'),
    'docs/benchmarks.md': pageOf('docs/benchmarks.md'),
    'bench/README.md': pageOf('bench/README.md'),
    'docs/benchmarks.svg': chartOf(report),
    'docs/scaling.svg': scalingChartOf(report['scale-out']),
  };
}
