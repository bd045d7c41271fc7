import { expect, it } from "vitest";
import { LargeLines } from "./large-lines.js";

it("lets a large record wait while another batch fills the budget", () => {
  const lines = new LargeLines();
  const [full, other] = [new Uint8Array(64 * 1024 * 1024), new Uint8Array(1)];
  const begin = (place: string, batch: Uint8Array) => {
    const pieces = lines.admit(place, batch, () => ["a", "b"])[Symbol.iterator]();
    pieces.next();
    return pieces;
  };
  const readers = [begin("first", full), begin("first", full)];
  expect(() => begin("second", other)).toThrow("other HTTP readers");
  readers[0].return();
  expect(lines.isWaiting("second")).toBe(true);
  readers[1].return();
  expect(lines.isWaiting("second")).toBe(false);
  expect(begin("second", other).next().value).toBe("b");
});
