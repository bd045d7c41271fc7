// The contract of `Compute`: Castagnoli's CRC, and codecs that round-trip and never outgrow their
// bound.

import { type Compute, ComputeError } from "../../compute.js";
import { createTextEncoder } from "../../platform.js";
import {
  type ContractHarness,
  caseRunner,
  patternBytes,
  rejectionCode,
  sameBytes,
  type TestFramework,
} from "./harness.js";

const ascending = Uint8Array.from({ length: 32 }, (_, index) => index);

/** RFC 3720, appendix B.4, and the check value of the CRC catalogues. */
const vectors: readonly (readonly [string, Uint8Array, number])[] = [
  ["nothing", new Uint8Array(0), 0],
  ["32 zeros", new Uint8Array(32), 0x8a9136aa],
  ["32 bytes of 0xff", new Uint8Array(32).fill(0xff), 0x62a8ab43],
  ["0 to 31", ascending, 0x46dd794e],
  ["31 to 0", ascending.toReversed(), 0x113fdb5c],
  ['"123456789"', createTextEncoder().encode("123456789"), 0xe3069283],
];

export function computeContract(framework: TestFramework, harness: ContractHarness<Compute>): void {
  const { describe, expect } = framework;
  const test = caseRunner(framework, harness);

  describe("a compute port", () => {
    hashCases(framework, harness);

    test("agrees with the known CRC-32C values", (compute) => {
      for (const [name, bytes, crc] of vectors) {
        expect(compute.crc32c(bytes), name).toBe(crc);
      }
    });

    test("continues a CRC from its seed, wherever the bytes are cut", (compute) => {
      const bytes = patternBytes(10_000);
      const whole = compute.crc32c(bytes);
      for (const cut of [0, 1, 7, 64, 1_023, 4_096, 9_999, 10_000]) {
        const seed = compute.crc32c(bytes.subarray(0, cut));
        expect(compute.crc32c(bytes.subarray(cut), seed)).toBe(whole);
      }
    });

    test("gives the same CRC at every alignment, large inputs included", (compute) => {
      const whole = patternBytes(70_000);
      const crc = compute.crc32c(whole);
      for (const shift of [1, 2, 3, 5, 8]) {
        const shifted = new Uint8Array(whole.length + shift);
        shifted.set(whole, shift);
        expect(compute.crc32c(shifted.subarray(shift))).toBe(crc);
      }
    });

    test("lists the codec none, and each codec once", (compute) => {
      expect(compute.codecs.includes("none")).toBe(true);
      expect(new Set(compute.codecs).size).toBe(compute.codecs.length);
    });

    test("brings back what each of its codecs compressed, from nothing to megabytes", async (compute) => {
      for (const codec of compute.codecs) {
        for (const length of [0, 1, 1_000, 3 * 1024 * 1024]) {
          const bytes = patternBytes(length);
          const packed = await compute.compress(codec, bytes);
          const unpacked = await compute.decompress(codec, packed, length);
          expect(sameBytes(unpacked, bytes), `${codec}, ${length} bytes`).toBe(true);
        }
      }
    });

    test("leaves its input alone", async (compute) => {
      const bytes = patternBytes(5_000);
      for (const codec of compute.codecs) {
        const packed = await compute.compress(codec, bytes);
        const before = packed.slice();
        await compute.decompress(codec, packed, 5_000);
        expect(sameBytes(packed, before)).toBe(true);
      }
      expect(sameBytes(bytes, patternBytes(5_000))).toBe(true);
    });

    test("works on many inputs at once without mixing them", async (compute) => {
      for (const codec of compute.codecs) {
        const inputs = Array.from({ length: 24 }, (_, index) => patternBytes(4_000, index + 1));
        const outputs = await Promise.all(
          inputs.map(async (bytes) =>
            compute.decompress(codec, await compute.compress(codec, bytes), 4_000),
          ),
        );
        expect(outputs.every((bytes, index) => sameBytes(bytes, inputs[index] ?? bytes))).toBe(
          true,
        );
      }
    });

    test("keeps an output intact while it is owned or borrowed", async (compute) => {
      for (const codec of compute.codecs) {
        const inputs = Array.from({ length: 5 }, (_, index) => patternBytes(40_000, index + 1));
        const outputs = [];
        for (const input of inputs) {
          const packed = await compute.compress(codec, input);
          const owned = await compute.decompress(codec, packed, input.length);
          const borrowed = await compute.decompressBorrowed?.(codec, packed, input.length);
          outputs.push({ input, owned, borrowed });
        }
        for (const { input, owned, borrowed } of outputs) {
          expect(sameBytes(borrowed?.bytes ?? input, input), codec).toBe(true);
          borrowed?.release();
          expect(sameBytes(owned, input), codec).toBe(true);
        }
      }
    });

    test("stops when the output would exceed its bound", async (compute) => {
      for (const codec of compute.codecs) {
        const bomb = await compute.compress(codec, new Uint8Array(8 * 1024 * 1024));
        expect(await rejectionCode(compute.decompress(codec, bomb, 64 * 1024))).toBe("TOO_LARGE");
        const one = await compute.compress(codec, new Uint8Array(101));
        expect(await rejectionCode(compute.decompress(codec, one, 100))).toBe("TOO_LARGE");
      }
    });

    test("refuses malformed and truncated input", async (compute) => {
      for (const codec of compute.codecs) {
        if (codec === "none") {
          continue;
        }
        const packed = await compute.compress(codec, patternBytes(20_000));
        const inputs = [
          new Uint8Array(0),
          patternBytes(100),
          packed.subarray(0, packed.length / 2),
        ];
        for (const input of inputs) {
          expect(await rejectionCode(compute.decompress(codec, input, 1 << 20))).toBe("MALFORMED");
        }
      }
    });

    test("finds repetitions: a text shrinks to less than half", async (compute) => {
      const text = createTextEncoder().encode("The mill grinds slowly. ".repeat(5_000));
      for (const codec of compute.codecs) {
        const packed = await compute.compress(codec, text);
        if (codec !== "none") {
          expect(packed.length, codec).toBeLessThan(text.length / 2);
        }
        const unpacked = await compute.decompress(codec, packed, text.length);
        expect(sameBytes(unpacked, text), codec).toBe(true);
      }
    });

    test("never hangs, and never gives more than its bound, whatever byte is flipped", async (compute) => {
      const text = createTextEncoder().encode("to and fro, to and fro ".repeat(20));
      for (const codec of compute.codecs) {
        const packed = await compute.compress(codec, text);
        for (let index = 0; index < packed.length; index++) {
          const broken = packed.slice();
          broken[index] = (broken[index] ?? 0) ^ (1 << (index % 8));
          const outcome = await compute.decompress(codec, broken, 4_096).then(
            (bytes) => bytes.length <= 4_096,
            (error: unknown) =>
              error instanceof ComputeError &&
              (error.code === "MALFORMED" || error.code === "TOO_LARGE"),
          );
          expect(outcome, `${codec}, byte ${index}`).toBe(true);
        }
      }
    });

    test("says UNSUPPORTED_CODEC when asked to compress by a codec that it does not list", async (compute) => {
      for (const codec of ["none", "gzip", "snappy", "lz4", "zstd"] as const) {
        if (!compute.codecs.includes(codec)) {
          const bytes = new Uint8Array(1);
          expect(await rejectionCode(compute.compress(codec, bytes))).toBe("UNSUPPORTED_CODEC");
        }
      }
    });
  });
}

/** RFC 4231, sections 4.3 and 4.7. */
const macs: readonly (readonly [key: Uint8Array, message: string, mac: string])[] = [
  [
    createTextEncoder().encode("Jefe"),
    "what do ya want for nothing?",
    "5bdcc146bf60754e6a042426089575c75a003f089d2739839dec58b964ec3843",
  ],
  [
    new Uint8Array(131).fill(0xaa),
    "Test Using Larger Than Block-Size Key - Hash Key First",
    "60e431591ee0b67f0d8a26aacbf5b77f8e0bc6213728c5140546040f0ee37f54",
  ],
];

const hexOf = (bytes: Uint8Array): string =>
  Array.from(bytes, (byte) => byte.toString(16).padStart(2, "0")).join("");

/** SHA-256 from FIPS 180-2, HMAC from RFC 4231, PBKDF2 from RFC 7914, section 11. */
function hashCases(framework: TestFramework, harness: ContractHarness<Compute>): void {
  const { expect } = framework;
  const encode = (text: string): Uint8Array => createTextEncoder().encode(text);
  caseRunner(framework, harness)("agrees with the known values of its hashes", async (compute) => {
    expect(hexOf(await compute.sha256(encode("abc")))).toBe(
      "ba7816bf8f01cfea414140de5dae2223b00361a396177a9cb410ff61f20015ad",
    );
    for (const [key, message, mac] of macs) {
      expect(hexOf(await compute.hmacSha256(key, encode(message)))).toBe(mac);
    }
    expect(hexOf(await compute.pbkdf2Sha256(encode("Password"), encode("NaCl"), 80_000))).toBe(
      "4ddcd8f60b98be21830cee5ef22701f9641a4418d04c0414aeff08876b34ab56",
    );
  });
}
