import type { DataFile } from '../../state/controller/index.ts';
import { ALL_HASHES, endsAfter, type HashRange } from '../../state/item/index.ts';
import type { Folder } from './folder.ts';
import type { Run } from './format.ts';
import { listOf, type RunPiece } from './runs.ts';

// Nodes share the writing of a run by ranges of hashes. Their pieces follow each other in the order of the keys, so that a restore finds
// as few runs as if one node had written them, and opens only the files of its own range.

/** A merge is cut only where the files that both sides have to read are at most this share of the piece that ends there. */
const READ_TWICE_MAX = 1 / 4;
/** A piece that would be too much for one node is divided further, as long as its parts together read at most this multiple of its files. */
const READS_MAX = 2;
const HASH_DIGITS = 16;

/** Arranges the pieces in as few sequences as possible, in each of which no two have a hash in common. */
export function chainsOf(pieces: readonly RunPiece[]): RunPiece[][] {
  const firstOf = ({ files }: RunPiece) => files[0]?.firstHash ?? '';
  const chains: { readonly pieces: RunPiece[]; lastHash: string }[] = [];
  const sorted = pieces
    .filter(({ files }) => files.length > 0)
    .sort((a, b) => compareHashes(firstOf(a), firstOf(b)));
  for (const piece of sorted) {
    const lastHash = piece.files.at(-1)?.lastHash ?? '';
    const chain = chains.find((one) => one.lastHash < firstOf(piece));
    if (chain) {
      chain.pieces.push(piece);
      chain.lastHash = lastHash;
    } else chains.push({ pieces: [piece], lastHash });
  }
  return chains.map((chain) => chain.pieces);
}

/** Makes one run of a chain of pieces. `owner` is that of its list. */
export async function joinedRun(
  folder: Folder,
  owner: string,
  chain: readonly RunPiece[],
): Promise<Run> {
  const files = chain.flatMap((piece) => piece.files);
  return {
    owner,
    files: await listOf(folder, owner, files),
    bytes: chain.reduce((sum, { bytes }) => sum + bytes, 0),
    firstStamp: chain.map(({ firstStamp }) => firstStamp).reduce((a, b) => Math.min(a, b)),
    lastStamp: chain.map(({ lastStamp }) => lastStamp).reduce((a, b) => Math.max(a, b)),
    isJoined: true,
  };
}

/** The part of a merge in one range of hashes. `bytes` is about the size of its result. */
export interface MergePiece {
  readonly range: HashRange;
  readonly inputs: readonly (readonly DataFile[])[];
  readonly bytes: number;
}

/**
 * Cuts the merge of these runs into ranges that together have every hash once. Each but the last has about `bytesMin` or more. `nodes` is the
 * number of nodes that would be idle without a piece.
 */
export function piecesOfMerge(
  inputs: MergePiece['inputs'],
  bytesMin: number,
  nodes: number,
): MergePiece[] {
  const bytesOfNode = Math.max(bytesMin, bytesOf(inputs) / nodes);
  return cutBetweenFiles(inputs, bytesMin).flatMap((piece) => {
    const readsMax = READS_MAX * bytesOf(piece.inputs);
    for (let count = Math.round(piece.bytes / bytesOfNode); count > 1; ) {
      const parts = partsOf(piece, count);
      const reads = bytesOf(parts.flatMap((part) => part.inputs));
      if (reads <= readsMax)
        return parts.map((part) => ({
          ...part,
          bytes: (piece.bytes * bytesOf(part.inputs)) / reads,
        }));
      count = Math.floor((3 * count) / 4);
    }
    return piece;
  });
}

/** Divides the hashes that the files of a piece have in its range into at most `count` equal parts. */
function partsOf({ range, inputs }: MergePiece, count: number): Omit<MergePiece, 'bytes'>[] {
  const hashes = inputs
    .flat()
    .flatMap(({ firstHash, lastHash }) => [firstHash, lastHash])
    .filter((hash) => hash >= range.hashStart && endsAfter(range, hash))
    .sort();
  const [first = 0n, last = 0n] = [hashes[0], hashes.at(-1)].map((hash) =>
    BigInt(`0x${hash ?? 0}`),
  );
  const cuts = Array.from(
    { length: count },
    (_, i) => first + ((last - first) * BigInt(i)) / BigInt(count),
  );
  const bounds = [...new Set(cuts)]
    .slice(1)
    .map((cut) => cut.toString(16).padStart(HASH_DIGITS, '0'));
  return [range.hashStart, ...bounds].map((hashStart, i) => {
    const part = { hashStart, hashEnd: bounds[i] ?? range.hashEnd };
    const reaches = (file: DataFile) =>
      file.lastHash >= hashStart && endsAfter(part, file.firstHash);
    return { range: part, inputs: inputs.map((files) => files.filter(reaches)) };
  });
}

function bytesOf(inputs: MergePiece['inputs']): number {
  return inputs.flat().reduce((sum, file) => sum + file.bytes, 0);
}

/** Cuts only where a file begins. Each piece but the last has files of at least `bytesMin`. */
function cutBetweenFiles(inputs: MergePiece['inputs'], bytesMin: number): MergePiece[] {
  const sorted = inputs
    .flatMap((files, input) => files.map((file) => ({ file, input })))
    .sort((a, b) => compareHashes(a.file.firstHash, b.file.firstHash));
  const pieces: MergePiece[] = [];
  let { hashStart } = ALL_HASHES;
  let [bytes, lastStart] = [0, ''];
  /** The files of the piece so far, and those of them that reach the present hash. */
  let taken: typeof sorted = [];
  let open: typeof sorted = [];
  const end = (hashEnd: string) => {
    const range = { hashStart, hashEnd };
    const own = taken.filter(({ file }) => endsAfter(range, file.firstHash));
    const filesOf = (i: number) => own.flatMap(({ file, input }) => (input === i ? file : []));
    pieces.push({ range, inputs: inputs.map((_, i) => filesOf(i)), bytes });
    [hashStart, bytes, taken] = [hashEnd, 0, [...open]];
  };
  for (const next of sorted) {
    const { firstHash } = next.file;
    // The files of a large partition all begin with the same hash.
    if (firstHash > lastStart) {
      open = open.filter(({ file }) => file.lastHash >= firstHash);
      const twice = open.reduce((sum, { file }) => sum + file.bytes, 0);
      if (bytes >= bytesMin && twice <= READ_TWICE_MAX * bytes) end(firstHash);
    }
    lastStart = firstHash;
    bytes += next.file.bytes;
    taken.push(next);
    open.push(next);
  }
  end(ALL_HASHES.hashEnd);
  return pieces;
}

function compareHashes(a: string, b: string): number {
  return Number(a > b) - Number(a < b);
}
