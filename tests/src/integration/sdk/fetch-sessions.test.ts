import { createTestBroker } from "@millrace/testing";
import { Client } from "millrace/internal";
import { expect, it, vi } from "vitest";

it("a consumer that closes ends its fetch session", async () => {
  await using broker = await createTestBroker({ topics: ["orders"] });
  const client = broker.client();
  const cluster = Client.clusterOf(client);
  const { mock } = vi.spyOn(cluster, "request");
  await client.producer().send({ topic: "orders", value: "one" });
  const consumer = client.consumer({ topics: "orders", from: "earliest" });
  for await (const record of consumer.records({ until: "end" })) {
    expect(record.text()).toBe("one");
  }
  await consumer.close();

  const at = mock.calls.findIndex(([, api]) => api === "fetch");
  const [target, , first] = mock.calls[at];
  const { sessionId } = (await mock.results[at].value).body;
  expect(sessionId).toBeGreaterThan(0);
  const next = cluster.request(
    target,
    "fetch",
    { ...first, sessionId, sessionEpoch: 1 },
    { channel: "fetch" },
  );
  await expect(next).rejects.toMatchObject({ code: "FETCH_SESSION_ID_NOT_FOUND" });
});
