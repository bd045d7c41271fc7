import { expect, it, vi } from "vitest";
import { notify } from "./notify.js";

it("logs a listener's rejection under its name", async () => {
  const error = vi.fn();
  const context = { client: { runtime: { logger: { error } } } };
  notify(context, "onProgress", (text) => Promise.reject(new Error(text)), "disk full");
  await vi.waitFor(() => expect(error).toHaveBeenCalledOnce());
  expect(error.mock.calls[0][0]).toEqual({
    callback: "onProgress",
    error: expect.stringContaining("disk full"),
  });
});
