import * as fc from "fast-check";
import { expect, it } from "vitest";
import { decodeUtf8, fastestDecode } from "./decode-utf8.js";

const reference = new TextDecoder("utf-8", { ignoreBOM: true });

const throwing = () => {
  throw new TypeError("not a Buffer");
};

it.each([
  ["Node's Buffer", decodeUtf8],
  ["no Buffer", fastestDecode(undefined)],
  ["a Buffer that refuses plain arrays", fastestDecode(throwing)],
  ["a Buffer that decodes otherwise", fastestDecode(() => "")],
])("decodes like a TextDecoder, with %s", async (_, decode) => {
  const piece = fc.oneof(
    fc.uint8Array({ maxLength: 4 }),
    fc.constant(Uint8Array.of(0xef, 0xbb, 0xbf)),
    fc.string({ unit: "binary" }).map((text) => new TextEncoder().encode(text)),
  );
  await fc.assert(
    fc.property(fc.array(piece), fc.nat(), fc.nat(), (pieces, one, other) => {
      const bytes = Uint8Array.from([0, ...pieces.flatMap((each) => [...each])]).subarray(1);
      const [start, end] = [one, other].map((at) => at % (bytes.length + 1)).sort((a, b) => a - b);
      expect(decode(bytes, start, end)).toBe(reference.decode(bytes.subarray(start, end)));
    }),
    { numRuns: 500 },
  );
});

it("throws for memory that was transferred to another thread", () => {
  const bytes = new TextEncoder().encode("some text");
  structuredClone(bytes.buffer, { transfer: [bytes.buffer] });
  expect(() => decodeUtf8(bytes, 5, 9)).toThrow(/detached/);
});
