// Health advises a copy until its partition has all of its records.

import { type Loss, losses, lossKey } from "@millrace/controller";
import { RecordBatchBuilder } from "@millrace/protocol";
import { Simulation } from "@millrace/simulation";
import { writeFully } from "@millrace/storage";
import { afterEach, expect, it, vi } from "vitest";
import { CopyWatch } from "./copy-watch.js";

afterEach(() => vi.restoreAllMocks());

it("reports a copy when its producer has repeated the last of its records", () => {
  const simulation = new Simulation({ seed: 1 });
  const runtime = simulation.node("broker").runtime();
  const batch = (offset, baseSequence) => {
    const builder = new RecordBatchBuilder();
    builder.append({ key: null, value: "pay", timestamp: 1 });
    const bytes = builder.build({ ...runtime, producerId: 7, producerEpoch: 0, baseSequence });
    new DataView(bytes.buffer, bytes.byteOffset).setBigInt64(0, BigInt(offset));
    return bytes;
  };
  const stored = [batch(0, 3), batch(1, 4), batch(2, 5)];
  const place = { topicId: "id", partition: 0 };
  const read = async ({ offset }) => ({ chunks: [stored[offset]] });
  const log = { ...place, topic: "orders", logStartOffset: 0, logEndOffset: 0, read };
  const loss: Loss = { ...place, nodeId: 1, firstOffset: 0, atMs: 0, file: "/copy.log" };
  vi.spyOn(losses, "all").mockReturnValue(new Map([[lossKey(loss), loss]]));
  const controller = { nodeId: 1, submit: vi.fn() };
  const watch = new CopyWatch({ runtime, controller, logs: { logs: () => [log] } });
  return simulation.run(async () => {
    const file = await runtime.fileSystem.open("/copy.log", "createNew");
    await writeFully(file, [batch(0, 4), batch(1, 5)], 0);
    const reports = [];
    for (; log.logEndOffset <= stored.length; log.logEndOffset++) {
      await watch.round();
      reports.push(controller.submit.mock.lastCall?.[1].settled);
    }
    expect(reports).toEqual([undefined, undefined, undefined, [lossKey(loss)]]);
  });
});
