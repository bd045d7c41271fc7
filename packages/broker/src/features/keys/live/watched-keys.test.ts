import { expect, it } from "vitest";
import { KeySet } from "../log/key-records.js";
import { WatchedKeys } from "./watched-keys.js";

const longKey = () => new KeySet([new Uint8Array(4_096)]);

it("counts the bytes of shared keys once, and each of their reads", () => {
  const watched = new WatchedKeys();
  const shared = longKey();
  for (let count = 0; count < 100_000; count++) {
    watched.add(shared);
  }
  expect(() => watched.add(shared)).toThrow("100000 keys");
});

it("frees the bytes of keys with their last read", () => {
  const watched = new WatchedKeys();
  const [refused, shared, ...others] = Array.from({ length: 4_097 }, longKey);
  for (const keys of [shared, shared, ...others]) {
    watched.add(keys);
  }
  watched.remove(shared);
  expect(() => watched.add(refused)).toThrow("16 MiB");
  watched.remove(refused);
  watched.remove(shared);
  expect(() => watched.add(refused)).not.toThrow();
});
