import { expect, it } from "vitest";
import { KeySet } from "../log/key-records.js";
import { KeyTally, WatchedKeys } from "./watched-keys.js";

const longKey = () => new KeySet([new Uint8Array(4_096)]);

it("counts the bytes of shared keys once, and each of their reads", () => {
  const watched = new WatchedKeys(new KeyTally());
  const shared = longKey();
  for (let count = 0; count < 100_000; count++) {
    watched.add(shared);
  }
  expect(() => watched.add(shared)).toThrow("100000 keys");
});

it("frees the bytes of keys with their last read", () => {
  const watched = new WatchedKeys(new KeyTally());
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

it("bounds the keys of all connections, but still takes a page with a few", () => {
  const tally = new KeyTally();
  const [page, late, ...large] = Array.from({ length: 12 }, () => new WatchedKeys(tally));
  const thousand = new KeySet(Array.from({ length: 1_000 }, (_, at) => Buffer.from(`${at}`)));
  for (const watched of large) {
    for (let count = 0; count < 100; count++) {
      watched.add(thousand);
    }
  }
  expect(() => late.add(thousand)).toThrow("all clients together can follow 1000000 keys");
  late.remove(thousand);
  large[0].remove(thousand);
  expect(() => late.add(thousand)).not.toThrow();
  expect(() => page.add(longKey())).not.toThrow();
});
