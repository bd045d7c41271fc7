import { AsyncLocalStorage, executionAsyncId, executionAsyncResource } from "node:async_hooks";
import { expect, it } from "vitest";
import { nodeContexts } from "./node-contexts.js";

it("lets no state of one call reach the next, wherever a library keeps it", () => {
  const inContext = nodeContexts.capture();
  const storage = new AsyncLocalStorage<string>();
  const byResource = new WeakMap<object, string>();
  const byId = new Map<number, string>();
  inContext(() => {
    storage.enterWith("first");
    byResource.set(executionAsyncResource(), "first");
    byId.set(executionAsyncId(), "first");
  });
  const seen = inContext(() => [
    storage.getStore(),
    byResource.get(executionAsyncResource()),
    byId.get(executionAsyncId()),
  ]);
  storage.disable();
  expect(seen).toEqual([undefined, undefined, undefined]);
});
