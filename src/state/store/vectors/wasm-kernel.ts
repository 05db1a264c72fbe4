// The source of the SIMD kernel. It is assembled when a node searches for the first time, so that a build needs no tool for it. The
// encodings are those of the WebAssembly Core Specification 2.0, chapter 5.

/** The number of rows that the kernel processes together, which share each load of the query. */
export const ROWS_AT_ONCE = 4;
/** The number of dimensions that it processes in one step. Rows are padded to a multiple of this. */
export const STEP_DIMENSIONS = 16;
export const PAGE_BYTES = 64 * 1024;

type Code = readonly number[];

function unsigned(value: number): Code {
  return value < 0x80 ? [value] : [(value & 0x7f) | 0x80, ...unsigned(value >>> 7)];
}

/** For values that are not negative. */
function signed(value: number): Code {
  return value < 0x40 ? [value] : [(value & 0x7f) | 0x80, ...signed(value >>> 7)];
}

const simd = (opcode: number, ...immediates: Code): Code => [
  0xfd,
  ...unsigned(opcode),
  ...immediates,
];

const local = {
  get: (index: number): Code => [0x20, index],
  set: (index: number, value: Code): Code => [...value, 0x21, index],
};

const i32 = {
  const: (value: number): Code => [0x41, ...signed(value)],
  add: (a: Code, b: Code): Code => [...a, ...b, 0x6a],
  load: (address: Code, offset: number): Code => [...address, 0x28, 0, offset],
  lt_u: (a: Code, b: Code): Code => [...a, ...b, 0x49],
  store: (address: Code, offset: number, value: Code): Code => [
    ...address,
    ...value,
    0x36,
    0,
    offset,
  ],
};

const v128 = {
  zero: simd(0x0c, ...new Uint8Array(16)),
  load: (address: Code, offset: number): Code => [...address, ...simd(0x00, 0, offset)],
  load8x8_s: (address: Code, offset: number): Code => [...address, ...simd(0x01, 0, offset)],
};

const i32x4 = {
  add: (a: Code, b: Code): Code => [...a, ...b, ...simd(0xae)],
  dot_i16x8_s: (a: Code, b: Code): Code => [...a, ...b, ...simd(0xba)],
  extract_lane: (vector: Code, lane: number): Code => [...vector, ...simd(0x1b, lane)],
};

/** A `loop` whose body runs once, and again while the condition holds. */
function repeat(body: readonly Code[], condition: Code): Code {
  return [0x03, 0x40, ...body.flat(), ...condition, 0x0d, 0, 0x0b];
}

const { get, set } = local;
const advance = (index: number, bytes: number) => set(index, i32.add(get(index), i32.const(bytes)));
const eachRow = (code: (row: number) => Code): Code =>
  Array.from({ length: ROWS_AT_ONCE }, (_, row) => code(row)).flat();

// dots(list, listEnd, stride) replaces the address of each row in the list by its dot product with the query. The query has a 16-bit
// integer for each dimension, and begins at the address 0.
const [LIST, LIST_END, STRIDE] = [0, 1, 2];
const PARAMETERS = 3;
const [QUERY, QUERY_END] = [3, 4];
const rowAt = (row: number) => 5 + row;
const I32_LOCALS = 2 + ROWS_AT_ONCE;
const [LOW, HIGH] = [PARAMETERS + I32_LOCALS, PARAMETERS + I32_LOCALS + 1];
const sumOf = (row: number) => HIGH + 1 + row;
const V128_LOCALS = 2 + ROWS_AT_ONCE;

const products = (row: number): Code =>
  i32x4.add(
    i32x4.dot_i16x8_s(v128.load8x8_s(get(rowAt(row)), 0), get(LOW)),
    i32x4.dot_i16x8_s(v128.load8x8_s(get(rowAt(row)), 8), get(HIGH)),
  );

const total = (row: number): Code =>
  [0, 1, 2, 3].map((lane) => i32x4.extract_lane(get(sumOf(row)), lane)).reduce(i32.add);

const dots = (): Code => [
  ...set(QUERY_END, i32.add(get(STRIDE), get(STRIDE))),
  ...repeat(
    [
      eachRow((row) => [
        ...set(rowAt(row), i32.load(get(LIST), 4 * row)),
        ...set(sumOf(row), v128.zero),
      ]),
      set(QUERY, i32.const(0)),
      repeat(
        [
          set(LOW, v128.load(get(QUERY), 0)),
          set(HIGH, v128.load(get(QUERY), 16)),
          eachRow((row) => [
            ...set(sumOf(row), i32x4.add(get(sumOf(row)), products(row))),
            ...advance(rowAt(row), STEP_DIMENSIONS),
          ]),
          advance(QUERY, 2 * STEP_DIMENSIONS),
        ],
        i32.lt_u(get(QUERY), get(QUERY_END)),
      ),
      eachRow((row) => i32.store(get(LIST), 4 * row, total(row))),
      advance(LIST, 4 * ROWS_AT_ONCE),
    ],
    i32.lt_u(get(LIST), get(LIST_END)),
  ),
];

const [I32, V128, FUNCTION, END] = [0x7f, 0x7b, 0x60, 0x0b];
const SECTIONS = { type: 1, function: 3, memory: 5, export: 7, code: 10 };
const EXPORTS = { function: 0, memory: 2 };
const PREAMBLE = [0x00, 0x61, 0x73, 0x6d, 1, 0, 0, 0];

const sized = (bytes: Code): Code => [...unsigned(bytes.length), ...bytes];
const list = (...members: readonly Code[]): Code => [members.length, ...members.flat()];
const name = (text: string) => sized(Array.from(text, (letter) => letter.charCodeAt(0)));
const section = (id: number, ...members: readonly Code[]): Code => [id, ...sized(list(...members))];

/** A module that exports the function `dots` and a `memory` of the given number of pages, which never grows. */
export function assembleKernel(pages: number): Uint8Array {
  const locals = list([I32_LOCALS, I32], [V128_LOCALS, V128]);
  return Uint8Array.from([
    ...PREAMBLE,
    ...section(SECTIONS.type, [FUNCTION, ...list([I32], [I32], [I32]), ...list()]),
    ...section(SECTIONS.function, [0]),
    ...section(SECTIONS.memory, [1, ...unsigned(pages), ...unsigned(pages)]),
    ...section(
      SECTIONS.export,
      [...name('dots'), EXPORTS.function, 0],
      [...name('memory'), EXPORTS.memory, 0],
    ),
    ...section(SECTIONS.code, sized([...locals, ...dots(), END])),
  ]);
}
