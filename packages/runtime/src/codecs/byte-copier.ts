// The copies of the zstd decompressor. Most are a few bytes long, so a view or a call into the engine
// for each would cost more than the copy.

/** Above this length the engine's own copy is faster than a loop. */
const LOOP_BYTES_MAX = 96;
const WORD_BYTES = 4;

export const viewOf = (bytes: Uint8Array): DataView =>
  new DataView(bytes.buffer, bytes.byteOffset, bytes.length);

/**
 * Fills an output from front to back. The caller checks the ranges. A copy may also change the
 * three bytes behind its end, which later copies overwrite, but never a byte outside the output.
 */
export class ByteCopier {
  readonly #input: Uint8Array;
  readonly #output: Uint8Array;
  readonly #inputView: DataView;
  readonly #outputView: DataView;

  constructor(input: Uint8Array, output: Uint8Array) {
    this.#input = input;
    this.#output = output;
    this.#inputView = viewOf(input);
    this.#outputView = viewOf(output);
  }

  /** Copies `length` bytes from the input at `from` to the output at `at`. */
  literals(from: number, at: number, length: number): void {
    const input = this.#input;
    const output = this.#output;
    const reach = length + WORD_BYTES;
    if (length > LOOP_BYTES_MAX || from + reach > input.length || at + reach > output.length) {
      output.set(input.subarray(from, from + length), at);
      return;
    }
    const source = this.#inputView;
    const target = this.#outputView;
    for (let index = 0; index < length; index += WORD_BYTES) {
      target.setInt32(at + index, source.getInt32(from + index, true), true);
    }
  }

  /** Repeats the output from `distance` bytes back. A match may overlap itself. */
  match(distance: number, at: number, length: number): void {
    const output = this.#output;
    const from = at - distance;
    if (length > LOOP_BYTES_MAX) {
      // Each round doubles the repeated pattern.
      for (let end = at; end < at + length; end += end - from) {
        output.copyWithin(end, from, from + Math.min(end - from, at + length - end));
      }
    } else if (distance >= WORD_BYTES && at + length + WORD_BYTES <= output.length) {
      const view = this.#outputView;
      for (let index = 0; index < length; index += WORD_BYTES) {
        view.setInt32(at + index, view.getInt32(from + index, true), true);
      }
    } else {
      for (let index = 0; index < length; index++) {
        output[at + index] = output[from + index] as number;
      }
    }
  }
}
