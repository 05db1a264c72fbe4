import { useState } from 'preact/hooks';
import type { ShardRange } from '../../../../src/cluster/node/index.ts';
import { counted, formatBytes } from '../../format.ts';
import { href, navigate, setQuery, useRoute } from '../../router.ts';
import { Button, Card, EmptyState, Segmented, TextField } from '../../ui/index.ts';
import { HeatScale, heatOf, LOAD_FLOOR, topOf } from '../heat.tsx';
import {
  countShards,
  isBusy,
  leaderOf,
  PAGE_TABLES,
  type Shard,
  type Status,
  type TableStatus,
} from '../status.ts';
import { formatRate } from '../words.ts';
import { ShardPanel, shareOf } from './shard-panel.tsx';

const MEASURES = {
  load: {
    of: ({ perSecond }: Shard | ShardRange) => perSecond,
    maxOf: ({ maxPerSecond }: ShardRange) => maxPerSecond,
    format: formatRate,
    floor: LOAD_FLOOR,
  },
  size: {
    of: ({ bytes }: Shard | ShardRange) => bytes,
    maxOf: ({ maxBytes }: ShardRange) => maxBytes,
    format: formatBytes,
    floor: 1024,
  },
};

type Measure = (typeof MEASURES)['load'];

const STEPS: Readonly<Record<string, number>> = { ArrowLeft: -1, ArrowRight: 1 };
/** A narrower shard has no room for its figure. */
const LABELED_SHARE = 1 / 17;

/** The query for the status that has the tables of this screen. */
export function shardsQuery(query: URLSearchParams): string {
  const [table, from, after] = ['table', 'from', 'after'].map((name) => query.get(name));
  const bounds = ['hashStart', 'hashEnd'].flatMap((name) => {
    const hash = query.get(name);
    return hash ? [[name, hash]] : [];
  });
  if (table) return new URLSearchParams([['table', table], ...bounds]).toString();
  const first = after ?? (from ? justBefore(from) : '');
  return new URLSearchParams({ limit: String(PAGE_TABLES), after: first }).toString();
}

/** A text that sorts before the name, and after all other names that do. No name has a tilde, which sorts after all their characters. */
function justBefore(name: string): string {
  return `${name.slice(0, -1)}${String.fromCharCode(name.charCodeAt(name.length - 1) - 1)}~`;
}

export function Shards({ status, onChanged }: { status: Status; onChanged(): void }) {
  const { query } = useRoute();
  const { tables, totals, next } = status;
  const by = query.get('by') === 'size' ? 'size' : 'load';
  const measure = MEASURES[by];
  const chosen = Number(query.get('shard'));
  const top = topOf(
    tables.flatMap(({ shards, ranges }) => ranges?.map(measure.maxOf) ?? shards.map(measure.of)),
    measure.floor,
  );
  const isPart = ['table', 'from', 'after'].some((name) => query.has(name));
  const page = (more: Record<string, string> = {}) =>
    href(['cluster', 'shards'], { by: query.get('by') ?? undefined, ...more });
  const bar = query.has('hashStart')
    ? 'The bar is a range of the hashes.'
    : 'Each bar is a table or a global index, from its first hash to its last.';
  const summed = tables.some(({ ranges }) => ranges)
    ? ' Hundreds of shards are drawn in ranges, each in the color of its highest shard. Choose a range to see its shards.'
    : '';
  if (totals.tables === 0) {
    return (
      <Card flush>
        <EmptyState
          icon="table"
          title="There are no shards yet"
          actions={
            <Button variant="primary" href={href(['tables'])}>
              Go to the tables
            </Button>
          }
        >
          Each table is divided into shards by the hashes of its partition keys.
        </EmptyState>
      </Card>
    );
  }
  return (
    <Card
      title={by === 'load' ? 'Load by shard' : 'Size by shard'}
      description={`${bar} Choose a shard to move or split it.${summed}`}
      actions={
        <>
          {totals.tables > PAGE_TABLES && <Jump onJump={(from) => navigate(page({ from }))} />}
          <Segmented
            label="Color by"
            value={by}
            options={[
              ['load', 'Load'],
              ['size', 'Size'],
            ]}
            onChange={(value) => setQuery({ by: value === 'size' ? value : undefined })}
          />
        </>
      }
      footer={
        <>
          <HeatScale low={by === 'load' ? 'Idle' : 'Empty'} high={measure.format(top)} />
          <span class="row">
            <span class="muted">
              {tables.length} of {counted(totals.tables, 'table or index', 'tables and indexes')}
            </span>
            {isPart && (
              <Button small href={page()}>
                {query.has('table') ? 'Show all' : 'First page'}
              </Button>
            )}
            {next !== undefined && (
              <Button small href={page({ after: next })}>
                Next page
              </Button>
            )}
          </span>
        </>
      }
      flush
    >
      {tables.length === 0 && (
        <EmptyState icon="search" title="No table is here">
          No table has this name, or one that follows it.
        </EmptyState>
      )}
      <ul class="lines">
        {tables.map((table) => {
          const shard = table.shards.find(({ id }) => id === chosen);
          return (
            <li key={table.name} class="heat-row">
              <Bar status={status} table={table} measure={measure} top={top} chosen={shard} />
              {shard && (
                <ShardPanel table={table} shard={shard} status={status} onChanged={onChanged} />
              )}
            </li>
          );
        })}
      </ul>
    </Card>
  );
}

function Jump({ onJump }: { onJump(name: string): void }) {
  const [name, setName] = useState('');
  return (
    <form
      class="row"
      onSubmit={(event) => {
        event.preventDefault();
        onJump(name.trim());
      }}
    >
      <TextField
        label="Go to table"
        hideLabel
        type="search"
        placeholder="Go to table"
        value={name}
        onChange={setName}
      />
      <Button type="submit" icon="search" label="Go" />
    </form>
  );
}

/** The bar is one stop of the Tab key, and the arrow keys move within it. */
function Bar(props: {
  status: Status;
  table: TableStatus;
  measure: Measure;
  top: number;
  chosen: Shard | undefined;
}) {
  const { status, table, measure, top, chosen } = props;
  const { name, shards, ranges } = table;
  const parts: readonly (Shard | ShardRange)[] = ranges ?? shards;
  const sum = parts.reduce((all, part) => all + measure.of(part), 0);
  // A shard within one partition key has no share of the hashes, and is drawn as wide as an average one.
  const mean = (parts.reduce((all, part) => all + shareOf(part), 0) || 1) / parts.length;
  const widthOf = (part: Shard | ShardRange) => shareOf(part) || mean;
  const whole = parts.reduce((all, part) => all + widthOf(part), 0);
  const step = (event: KeyboardEvent & { currentTarget: HTMLElement }) => {
    const buttons = [...event.currentTarget.querySelectorAll('button')];
    const at = buttons.indexOf(event.target as HTMLButtonElement);
    const by = STEPS[event.key];
    if (by === undefined) return;
    event.preventDefault();
    buttons[at + by]?.focus();
  };
  return (
    <>
      <div class="heat-name">
        <strong>{name}</strong>
        <span class="muted">
          {counted(countShards(table), 'shard')}, {measure.format(sum)}
        </span>
      </div>
      <div class="heat-bar" role="toolbar" aria-label={`Shards of ${name}`} onKeyDown={step}>
        {ranges?.map((range, at) => {
          const { hashStart, hashEnd, busy, leaderless } = range;
          const lacks = leaderless > 0 ? `, ${leaderless} without a leader` : '';
          const text = `${counted(range.shards, 'shard')} from ${hashStart}: up to ${measure.format(measure.maxOf(range))}${lacks}`;
          return (
            <button
              key={`${hashStart} ${at}`}
              type="button"
              class={`${heatOf(measure.maxOf(range), top)}${busy > 0 ? ' busy' : ''}${leaderless > 0 ? ' leaderless' : ''}`}
              title={text}
              aria-label={text}
              tabIndex={at === 0 ? 0 : -1}
              onClick={() =>
                setQuery({
                  table: name,
                  hashStart,
                  hashEnd: hashEnd || undefined,
                  shard: undefined,
                })
              }
            />
          );
        })}
        {(ranges ? [] : shards).map((shard) => {
          const value = leaderOf(status, shard) ? measure.format(measure.of(shard)) : 'No leader';
          const text = `Shard ${shard.id} in group ${shard.group}: ${value}`;
          const share = widthOf(shard) / whole;
          return (
            <button
              key={shard.id}
              type="button"
              class={`${heatOf(measure.of(shard), top)}${isBusy(shard) ? ' busy' : ''}${leaderOf(status, shard) ? '' : ' leaderless'}`}
              style={{ flexGrow: 1000 * share }}
              title={text}
              aria-label={text}
              aria-pressed={shard === chosen}
              tabIndex={shard === (chosen ?? shards[0]) ? 0 : -1}
              onClick={() =>
                setQuery(
                  { shard: shard === chosen ? undefined : String(shard.id) },
                  { replace: true },
                )
              }
            >
              {share > LABELED_SHARE && <span>{value}</span>}
            </button>
          );
        })}
      </div>
    </>
  );
}
