// The only import of cbor-x. Its entry without `eval` and without the native addon runs under any
// Content-Security-Policy. The build inlines it into this module (scripts/inline-dependency.mjs),
// so no type of cbor-x may appear in the exports. It keeps only the names that package.json lists.

import { Encoder } from "cbor-x/index-no-eval";

/** The part of cbor-x's `Encoder` that Millrace uses. */
export interface CborX {
  /** Returns a view of a buffer that all encoders share. */
  encode(value: unknown): Uint8Array;
  /** Byte strings are views of the input, on which cbor-x also leaves a property. */
  decode(bytes: Uint8Array): unknown;
}

/** The buffer that cbor-x starts with. */
const BUFFER_BYTES = 8192;
/** cbor-x never shrinks its buffer, so it gets a new one after an item of this size. */
const LARGE_ITEM_BYTES = 256 * 1024;

/** Creates an encoder with cbor-x's own options. */
export function createCborX(options: Readonly<Record<string, unknown>>): CborX {
  const encoder = new Encoder(options) as Encoder & { useBuffer(buffer: Uint8Array): void };
  return {
    encode(value) {
      const bytes = encoder.encode(value);
      if (bytes.length > LARGE_ITEM_BYTES) {
        // The copy has the class that cbor-x needs on this platform: `Buffer` in Node.
        encoder.useBuffer(Uint8Array.prototype.slice.call(bytes, 0, BUFFER_BYTES));
      }
      return bytes;
    },
    decode: (bytes) => encoder.decode(bytes),
  };
}
