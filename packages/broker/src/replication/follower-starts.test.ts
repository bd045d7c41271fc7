import { expect, it } from "vitest";
import { FollowerStarts } from "./follower-starts.js";

it("rejects the waits that began before and after the end of the leadership", async () => {
  const starts = new FollowerStarts(() => [1]);
  const error = new Error("another broker leads");
  const earlier = starts.reached(5);
  starts.end(error);
  await expect(earlier).rejects.toBe(error);
  await expect(starts.reached(5)).rejects.toBe(error);
});
