import { expect, it } from "vitest";
import { shownBytes } from "./shown-bytes.js";

it("shows text as text, and keeps other bytes", () => {
  const binary = Uint8Array.of(0, 0xff, 7);
  expect([new TextEncoder().encode("Zoë"), binary, null].map(shownBytes)).toEqual([
    "Zoë",
    binary,
    null,
  ]);
});
