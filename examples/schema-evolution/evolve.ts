// A schema gains a field, and the registry refuses a change that would break readers.

import { pathToFileURL } from "node:url";
import { isMillraceError, Millrace } from "millrace";
import { avro } from "millrace/avro";

const id = { name: "id", type: "long" };
const record = (...fields: object[]) => ({ type: "record", name: "Shipment", fields });

const version1 = avro<{ id: bigint }>(record(id));
// The default lets this version read the records of version 1.
const version2 = avro<{ id: bigint; carrier: string }>(
  record(id, { name: "carrier", type: "string", default: "unknown" }),
);
const breaking = avro(record(id, { name: "weight", type: "double" }));

export async function main(url: string, print: (line: string) => void): Promise<void> {
  const client = new Millrace(url);
  try {
    await client.admin().createTopic("shipments", { partitions: 1, ifNotExists: true });
    const before = client.topic("shipments", { value: version1, register: true });
    const first = await before.send({ value: { id: 1n } });
    const after = client.topic("shipments", { value: version2, register: true });
    const last = await after.send({ value: { id: 2n, carrier: "rail" } });

    for await (const { offset, value } of after.consumer({ from: { offset: first.offset } })) {
      print(`shipment ${value.id} by ${value.carrier}`);
      if (offset >= last.offset) {
        break;
      }
    }

    try {
      await client.topic("shipments", { value: breaking, register: true }).ready();
    } catch (error) {
      if (!isMillraceError(error) || error.code !== "POLICY_VIOLATION") {
        throw error;
      }
      print(`refused: ${error.reason}`);
    }
  } finally {
    await client.close();
  }
}

if (import.meta.url === pathToFileURL(process.argv[1] ?? "").href) {
  await main(process.argv[2] ?? "ws://127.0.0.1:9092", console.log);
}
