import { afterEach, expect, it, vi } from "vitest";
import { createBrowserClock } from "./browser-clock.js";

afterEach(() => {
  vi.unstubAllGlobals();
  vi.restoreAllMocks();
});

it.each([
  ["visible", 0],
  ["hidden", 1],
])("in a %s tab, a timer passes through %i messages", async (visibilityState, count) => {
  vi.stubGlobal("document", { visibilityState });
  const post = vi.spyOn(MessagePort.prototype, "postMessage");
  await createBrowserClock().sleep(1);
  expect(post).toHaveBeenCalledTimes(count);
});

it("in a hidden tab, a timer can be cancelled while its message is on the way", async () => {
  vi.stubGlobal("document", { visibilityState: "hidden" });
  const clock = createBrowserClock();
  const callback = vi.fn();
  clock.setTimer(1, () => later.cancel());
  const later = clock.setTimer(1, callback);
  await clock.sleep(10);
  expect(callback).not.toHaveBeenCalled();
});
