// Seeds in which the coordinator is right, though it looks wrong to an observer that forgets what came before.

import { expect, it } from "vitest";
import { runGroupsSeed } from "./groups-seed.js";

it("the deadline to give up a partition holds again when the log takes back its return", async () => {
  expect((await runGroupsSeed({ seed: 7_311_275 })).problem).toBeUndefined();
});

it("a session may end before the answer to the join arrives", async () => {
  expect((await runGroupsSeed({ seed: 68_522_386 })).problem).toBeUndefined();
});
