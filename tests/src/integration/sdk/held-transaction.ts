// A transaction of the SDK whose commit is held back.

import type { Millrace, ProducerRecord } from "millrace";
import { Client } from "millrace/internal";

/** Writes the records in a transaction, and returns the function that commits it. */
export async function heldTransaction(
  client: Millrace,
  records: readonly ProducerRecord[],
): Promise<() => Promise<unknown>> {
  const [written, released] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()];
  const cluster = Client.clusterOf(client);
  const request = cluster.request.bind(cluster);
  cluster.request = async (target, name, ...rest) => {
    if (name === "endTxn") {
      written.resolve();
      await released.promise;
    }
    return request(target, name, ...rest);
  };
  const done = client.transaction(
    (tx) => {
      for (const record of records) {
        tx.send(record);
      }
    },
    { timeoutMs: 120_000 },
  );
  await written.promise;
  return () => {
    released.resolve();
    return done;
  };
}
