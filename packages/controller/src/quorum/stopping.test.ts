import { createAbortController } from "@millrace/runtime";
import { createSimRuntime } from "@millrace/simulation";
import { expect, it } from "vitest";
import { Quorum } from "./quorum.js";

it("refuses the work that waits for the log when it stops", async () => {
  const stop = createAbortController();
  const offsets = { startOffset: 0, endOffset: 0, writtenOffset: 0, flushedOffset: 0 };
  const store = {
    state: { ...offsets, epochs: [], voters: [] },
    votes: {},
    end: { epoch: 0 },
    log: { subscribe: () => () => undefined },
  };
  const quorum = new Quorum({
    runtime: createSimRuntime().node.runtime(),
    store,
    self: { nodeId: 1, directoryId: "disk" },
    signal: stop.signal,
  });
  void quorum.exclusively(() => new Promise(() => {}));
  const waiting = quorum.exclusively(() => Promise.resolve());
  stop.abort(new Error("stopped"));
  quorum.close();
  await expect(waiting).rejects.toThrow("stopped");
  await expect(quorum.exclusively(() => Promise.resolve())).rejects.toThrow("stopped");
});
