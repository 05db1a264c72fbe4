/**
 * Compares loads on a machine whose speed varies. All servers keep running, all clients keep their connections, and the loads take short
 * turns in random order, so that they meet the same noise. README.md says what this does to each figure.
 */
import type { Sample } from './comparison.ts';
import { processorSeconds, quiet } from './proc.ts';
import { median, percentile } from './ratios.ts';
import type { Subject } from './rounds.ts';

export const TURN_MS = 100;
/** For different systems. Beginning and ending a load costs each of them another share of a short turn. */
export const RIVAL_TURN_MS = 500;
/** For loads that differ in the work that they put off. Changes wait for up to 100 ms before they go to an index. */
export const LONG_TURN_MS = 1_000;
/** At an even rate, a cluster behaves otherwise after a pause: its groups sleep, and it gathers changes for indexes only after half a second. */
export const OPEN_LOOP = { turnMs: LONG_TURN_MS, leadMs: 700 };
/** A turn begins with a burst, and ends with ever fewer requests in flight. This many requests of each client make up for that. */
const REQUESTS_IN_TURN_MIN = 5;
/** After a turn, its servers must be at rest for this part of its length. */
const REST_SHARE = 0.1;
const WARM_UP_TURN_MS = 500;

/** What a load has done in one turn. */
export interface Turn {
  /** The requests or items that have succeeded. */
  readonly count: number;
  /** The time until the last response. */
  readonly seconds: number;
  readonly latenciesMs: readonly number[];
  /** The messages of the requests that have failed. */
  readonly failures: readonly string[];
}

/** One load on one set of servers. Several players may have the same servers. */
export interface Player extends Subject {
  /** Sends requests for this time, and waits for their responses. */
  readonly takeTurn: (ms: number) => Promise<Turn>;
  /** Waits for work that the servers put off for longer than a short rest. */
  readonly drain?: () => Promise<void>;
}

export interface Pace {
  /** How long each player has the machine in a round. It is rounded to whole turns. */
  readonly seconds: number;
  readonly turnMs: number;
  /** Each turn follows an unmeasured one of this length. It then stands for a load without pauses, and only the time within it counts. */
  readonly leadMs?: number | undefined;
}

/** What one player has done in a round. */
export interface Score {
  readonly turns: Turn[];
  /** The processor time of its servers in seconds: during its turns, and from their ends until these servers got their next turn. */
  during: number;
  between: number;
}

/** Tests replace these. */
export interface Machine {
  processorSeconds(pids: readonly number[]): number;
  quiet(pids: readonly number[], windowMs?: number): Promise<void>;
  random(): number;
}

/** Returns the score of each player. All get the same number of turns. */
export async function playRound(
  players: readonly Player[],
  { seconds, turnMs, leadMs }: Pace,
  machine: Machine = { processorSeconds, quiet, random: Math.random },
): Promise<Score[]> {
  const seats = players.map((player) => {
    const score: Score = { turns: [], during: 0, between: 0 };
    return { player, score };
  });
  const sharers = Map.groupBy(players, serversOf);
  /** The last turn of each set of servers, whose player pays for what they do until the next one. */
  const lastTurns = new Map<string, { readonly score: Score; readonly endedAt: number }>();
  const chargeLastTurn = (player: Player) => {
    const [last, now] = [lastTurns.get(serversOf(player)), machine.processorSeconds(player.pids)];
    if (last) last.score.between += now - last.endedAt;
    lastTurns.delete(serversOf(player));
    return now;
  };

  for (let left = Math.max(1, Math.round((1000 * seconds) / turnMs)); left > 0; left--) {
    for (const { player, score } of shuffled(seats, machine)) {
      const lead = leadMs ? await player.takeTurn(leadMs) : undefined;
      const beganAt = chargeLastTurn(player);
      const turn = await player.takeTurn(turnMs);
      score.turns.push({ ...turn, failures: [...(lead?.failures ?? []), ...turn.failures] });
      const endedAt = machine.processorSeconds(player.pids);
      score.during += endedAt - beganAt;
      if (!leadMs) lastTurns.set(serversOf(player), { score, endedAt });
      if (sharers.get(serversOf(player))?.length !== 1) await player.drain?.();
      await machine.quiet(player.pids, REST_SHARE * turnMs);
    }
  }
  await Promise.all(
    players.map(async (player) => {
      await player.drain?.();
      await machine.quiet(player.pids);
    }),
  );
  for (const player of players) chargeLastTurn(player);
  return seats.map(({ score }) => score);
}

/**
 * Gives V8 the calls after which it compiles code. Nothing is measured, so that all sets of servers are loaded at once, and only players
 * with the same servers take turns.
 */
export async function warmUp(players: readonly Player[], seconds: number): Promise<void> {
  const loads = [...Map.groupBy(players, serversOf).values()].map(async (sharers) => {
    const turns = Math.ceil((1000 * seconds) / (sharers.length * WARM_UP_TURN_MS));
    for (let left = turns; left > 0; left--)
      for (const { takeTurn } of sharers)
        await takeTurn((1000 * seconds) / (sharers.length * turns));
  });
  await Promise.all(loads);
}

/** Lengthens turns for the player with the slowest requests, up to the whole time that a player has in a round. */
export function fittedTurnMs({ seconds, turnMs }: Pace, scores: readonly Score[]): number {
  const usualMs = scores.map(({ turns }) => median(latenciesOf(turns)) || 0);
  return Math.min(1000 * seconds, Math.max(turnMs, REQUESTS_IN_TURN_MIN * Math.max(...usualMs)));
}

/** The figures of a round. Throws if no request has succeeded. */
export function sampleOf({ turns, during, between }: Score): Sample {
  const count = turns.reduce((sum, turn) => sum + turn.count, 0);
  if (count === 0) throw new Error(`no request has succeeded: ${turns[0]?.failures[0]}`);
  const latencies = latenciesOf(turns);
  return {
    µs: (1e6 * (during + between)) / count,
    'a second': count / turns.reduce((sum, turn) => sum + turn.seconds, 0),
    'p50 ms': percentile(latencies, 0.5),
    'p99 ms': percentile(latencies, 0.99),
    '% between turns': (100 * between) / (during + between),
  };
}

function latenciesOf(turns: readonly Turn[]): number[] {
  return turns.flatMap(({ latenciesMs }) => latenciesMs);
}

function serversOf({ pids }: Player): string {
  return pids.join();
}

function shuffled<One>(all: readonly One[], machine: Machine): One[] {
  const ranked = all.map((one) => ({ one, rank: machine.random() }));
  return ranked.sort((a, b) => a.rank - b.rank).map(({ one }) => one);
}
