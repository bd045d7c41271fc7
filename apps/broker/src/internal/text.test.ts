import { expect, it } from "vitest";
import { decodeText } from "./text.js";

it.each([
  ["UTF-16 without a mark", Buffer.from("secret\n", "utf16le")],
  ["UTF-32", Buffer.from("fffe000073000000", "hex")],
  ["Latin-1", Buffer.from("K\xf6ln", "latin1")],
])("refuses %s, which would give another secret", (_, bytes) => {
  expect(() => decodeText(bytes)).toThrow("save the text as UTF-8");
});
