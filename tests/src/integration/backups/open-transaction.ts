// A transaction that has a record in the log and is not ended. The SDK's are never like that for long.

import { RecordBatchBuilder } from "@millrace/protocol";
import type { Site } from "../../harnesses/sim/site.js";

/** Writes the value to partition 0. Returns the function that commits or aborts the transaction. */
export async function openTransaction(
  { admin, client }: Pick<Site, "admin" | "client">,
  topic: string,
  value: string,
): Promise<(isCommit: boolean) => Promise<unknown>> {
  const fresh = { transactionalId: null, producerId: -1, producerEpoch: -1, groupId: null };
  const request = { ...fresh, transactionTimeoutMs: 600_000 };
  const { producerEpoch, producerId } = await client.retry(
    async () => (await client.request("any", "initProducerId", request)).body,
    { timeoutMs: 60_000 },
  );
  const { clock, compute } = client.runtime;
  const builder = new RecordBatchBuilder();
  builder.append({ key: null, value, timestamp: clock.nowMs() });
  const producer = { producerId, producerEpoch };
  const batch = builder.build({ ...producer, compute, isTransactional: true, baseSequence: 0 });
  const { partitions, topicId } = await admin.describeTopic(topic);
  const places = [{ topicId, partition: 0, recordsLength: batch.length }];
  const produce = { acks: -1, timeoutMs: 10_000, partitions: places };
  const nodeId = partitions[0]?.leaderId ?? -1;
  const { body } = await client.request({ nodeId }, "produce", produce, { records: [batch] });
  if (body.partitions[0]?.errorCode !== 0) {
    throw new Error(`the transaction's record was refused: ${JSON.stringify(body)}`);
  }
  return (committed) => client.request("any", "endTxn", { ...producer, committed, offsets: null });
}
