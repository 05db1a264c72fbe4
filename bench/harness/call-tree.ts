import { functionOf, type Profile, type Span, selfTimesOf } from './cpu-profile.ts';

/** A caller shares the line of a callee that has this part of its time. */
const PASSED_ON = 0.95;

interface Branch {
  /** Includes the time of the callees. */
  time: number;
  readonly callees: Map<string, Branch>;
}

export interface Call {
  readonly name: string;
  readonly depth: number;
  /** Its part of the time that was not idle, with that of its callees. */
  readonly share: number;
}

/** The merged call tree of the profiles, with callers before their callees. Calls below `shareMin` are left out. */
export function callTreeOf(profiles: readonly Profile[], span: Span, shareMin: number): Call[] {
  const root: Branch = { time: 0, callees: new Map() };
  for (const profile of profiles) merge(profile, span, root);
  const calleesOf = ({ callees }: Branch) =>
    [...callees]
      .filter(([, { time }]) => time >= shareMin * root.time)
      .sort(([, a], [, b]) => b.time - a.time);
  const callsOf = (caller: Branch, depth: number): Call[] =>
    calleesOf(caller).flatMap(([first, branch]) => {
      let [name, last] = [first, branch];
      for (;;) {
        const [only, second] = calleesOf(last);
        if (!only || second || only[1].time < PASSED_ON * branch.time) break;
        [name, last] = [`${first} … ${only[0]}`, only[1]];
      }
      return [{ name, depth, share: branch.time / root.time }, ...callsOf(last, depth + 1)];
    });
  return callsOf(root, 0);
}

function merge(profile: Profile, span: Span, root: Branch): void {
  const selfTimes = selfTimesOf(profile, span);
  const nodes = new Map(profile.nodes.map((node) => [node.id, node]));
  const add = (id: number, into: Branch): number => {
    let time = selfTimes.get(id) ?? 0;
    for (const child of nodes.get(id)?.children ?? []) {
      const frame = nodes.get(child)?.callFrame;
      if (!frame || frame.functionName === '(idle)') continue;
      const name = functionOf(frame);
      const branch = into.callees.get(name) ?? { time: 0, callees: new Map() };
      into.callees.set(name, branch);
      time += add(child, branch);
    }
    into.time += time;
    return time;
  };
  add(profile.nodes[0]?.id ?? 0, root);
}
