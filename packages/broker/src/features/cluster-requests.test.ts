import { createSimRuntime } from "@millrace/simulation";
import { expect, it } from "vitest";
import { batchOf } from "../testing/simulated-broker.js";
import { ClusterRequests } from "./cluster-requests.js";

it("waits for a download that outlasts a fetch, but not at the partition's end", async () => {
  const batch = batchOf(createSimRuntime().node.runtime(), ["a"]);
  let fetches = 0;
  const request = async (_nodeId, api) => ({
    body: { partitions: [{ errorCode: 0, offset: 0, lastStableOffset: 1 }] },
    records: api === "fetch" && ++fetches === 3 ? batch : new Uint8Array(),
  });
  const requests = new ClusterRequests({ nodes: { request } });
  const topic = { name: "t", topicId: "t", partitions: [{ leader: 1 }] };
  expect(await requests.read(topic, 0, 0, 1)).toEqual({ records: batch, nextOffset: 1 });
  await expect(requests.read(topic, 0, 1, 1)).rejects.toThrow("cannot be read at offset 1");
  expect(fetches).toBe(4);
});
