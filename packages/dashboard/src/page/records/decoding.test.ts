import { expect, test } from "vitest";
import { preview } from "./decoding.js";

const bytes = (text: string): Uint8Array => new TextEncoder().encode(text);

test("text with control characters stays readable", () => {
  expect(preview(bytes("\u001b[31mdisk full\u001b[0m\u0007"))).toEqual({
    text: String.raw`\x1b[31mdisk full\x1b[0m\x07`,
    isBinary: false,
  });
});

test("bytes differ from text that looks like them", () => {
  expect(preview(new Uint8Array([0, 255]))).toEqual({ text: "0x00ff", isBinary: true });
  expect(preview(bytes("0x00ff"))).toEqual({ text: "0x00ff", isBinary: false });
});

test("a long text that is cut inside a character is still text", () => {
  expect(preview(bytes("価".repeat(100)), 10)).toEqual({ text: "価".repeat(10), isBinary: false });
});
