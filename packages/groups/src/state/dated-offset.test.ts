import { expect, expectTypeOf, it } from "vitest";
import type { StateRecord } from "./apply.js";
import { dated } from "./dated-offset.js";

type Body = NonNullable<Extract<StateRecord, { kind: "offset" }>["body"]>;

it("stores no offset without a word about its epoch", () => {
  const bare = {
    offset: 7,
    leaderEpoch: -1,
    metadata: null,
    progress: null,
    positionEpoch: undefined,
  };
  expectTypeOf(bare).not.toExtend<Body>();
  expectTypeOf(dated(bare, 3)).toExtend<Body>();
  expect(dated(bare, 3)).toEqual({ ...bare, positionEpoch: 3 });
});
