import { expect, it } from "vitest";
import { FollowerStarts } from "./follower-starts.js";

it("rejects the waits that began before and after the end of the leadership", async () => {
  const starts = new FollowerStarts(() => [1]);
  const condition = { offset: 5, reports: () => true };
  const error = new Error("another broker leads");
  const earlier = starts.reached(condition);
  starts.end(error);
  await expect(earlier).rejects.toBe(error);
  await expect(starts.reached(condition)).rejects.toBe(error);
});
