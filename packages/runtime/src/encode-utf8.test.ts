import * as fc from "fast-check";
import { expect, it, vi } from "vitest";
import { encodeUtf8, fastestEncode } from "./encode-utf8.js";

const throwing = () => {
  throw new TypeError("not a Buffer");
};

const textsOf = (unitMax) =>
  fc.string({
    unit: fc.nat(unitMax).map((unit) => String.fromCharCode(unit)),
    maxLength: 300,
    size: "max",
  });

it.each([
  ["Node's Buffer", encodeUtf8],
  ["no Buffer", fastestEncode(undefined)],
  ["a Buffer that refuses plain arrays", fastestEncode(throwing)],
  ["a Buffer that encodes otherwise", fastestEncode(() => 0)],
])("encodes like a TextEncoder, and changes no other byte, with %s", async (_, encode) => {
  // V8 stores a text of Latin-1 letters in one byte each, and Node has a path of its own for those.
  const texts = fc.oneof(...[0x7f, 0xff, 0xffff].map(textsOf), fc.string({ unit: "binary" }));
  await fc.assert(
    fc.property(texts, fc.nat(9), (text, at) => {
      const encoded = new TextEncoder().encode(text);
      const memory = new Uint8Array(1 + at + 3 * text.length).fill(0xaa);
      const expected = memory.slice();
      expected.set(encoded, 1 + at);
      expect(encode(memory.subarray(1), at, text)).toBe(encoded.length);
      expect(memory).toEqual(expected);
    }),
    { numRuns: 500 },
  );
});

it("takes Node's encoder", () => {
  const write = vi.fn(Buffer.prototype.write);
  const encode = fastestEncode(write);
  write.mockClear();
  encode(new Uint8Array(9), 0, "abc");
  expect(write).toHaveBeenCalledOnce();
});
