// A broker's part in the cuts of backups and mirrors.

import type { NativeOperation } from "../base/handler.js";

export const takeCut: NativeOperation<"takeCut"> = {
  authorize: { callers: "nodes" },
  audit: "none",
  quota: "exempt",
  handle: ({ cuts }, request) => ({ body: { marks: cuts.step(request) } }),
};
