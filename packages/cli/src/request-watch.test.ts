import { channel } from "node:diagnostics_channel";
import { MillraceError } from "@millrace/protocol";
import { expect, it, onTestFinished } from "vitest";
import { RequestWatch } from "./request-watch.js";

it("reports a failed request as an obstacle, but not a cancelled one", () => {
  const watch = new RequestWatch();
  onTestFinished(() => watch.stop());
  const requests = channel("millrace:request");
  requests.publish({ api: "fetch", error: new MillraceError("ABORTED", "cancelled") });
  expect(watch.obstacle()).toBeUndefined();
  requests.publish({ api: "fetch", error: new MillraceError("CONNECTION_FAILED", "refused") });
  expect(watch.obstacle()).toMatchObject({ code: "CONNECTION_FAILED" });
});
