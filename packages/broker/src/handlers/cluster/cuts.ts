// A broker's part in the cuts of backups and mirrors.

import type { Needs } from "../../broker-services.js";
import type { NativeOperation } from "../base/handler.js";

type Services = Needs<"cuts">;

export const takeCut: NativeOperation<"takeCut", Services> = {
  authorize: { callers: "nodes" },
  audit: "none",
  quota: "exempt",
  handle: ({ cuts }, request) => ({ body: { marks: cuts.step(request) } }),
};
