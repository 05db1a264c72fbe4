/** CloudFormation takes templates of up to 1 MB. */
const MEGABYTES_MAX = 10;
/** What a value counts besides its text, so that the limit also bounds the time. */
const VALUE_BYTES = 40;

/** Counts what the aliases, variables, functions, loops and nested stacks of a template expand to. Each of them can double it at each step. */
export class Expansion {
  #bytes = 0;
  #error: Error | undefined;

  /** Throws beyond the limit, and at each later call. Code that has caught errors therefore calls it without arguments. */
  add(characters = 0, values = 1): void {
    this.#bytes += characters + values * VALUE_BYTES;
    if (this.#bytes <= MEGABYTES_MAX * 1e6) return;
    this.#error ??= new Error(
      `it expands to more than ${MEGABYTES_MAX} MB, which is the limit: look for aliases, variables, conditions, loops or nested stacks that repeat each other`,
    );
    throw this.#error;
  }
}
