// `npm run test:mixed` runs the same course with a worker and a mirror of the previous releases.

import { expect, it } from "vitest";
import { runShop } from "../../harnesses/sim/job-service/course.js";
import { ownRoot } from "../releases/checkout.js";

it("a service keeps its jobs and its features through a failover, a restore and promotions", async () => {
  await expect(runShop(ownRoot)).resolves.toBeUndefined();
});
