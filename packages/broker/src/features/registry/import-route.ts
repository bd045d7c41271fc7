// Imports the `_schemas` topic of a Confluent registry with its ids. The topic is only read.

import { readAll } from "@millrace/controller";
import {
  batchHeaders,
  decodeRecords,
  isBatchCrcValid,
  MillraceError,
  RECORD_BATCH_HEADER_BYTES,
} from "@millrace/protocol";
import { SchemaImport } from "@millrace/schema-registry";
import type { Needs } from "../../broker-services.js";
import { json } from "../../http/responses.js";
import { operationRoute, type Route } from "../../http/route.js";
import { DECOMPRESSED_BYTES_MAX } from "../../partitions/appending/compressed-contents.js";
import type { Partition } from "../../partitions/partition.js";
import { topicText } from "../../requests/audit-texts.js";
import { clusterResource, topicResource } from "../../requests/authorization.js";
import type { Steps } from "../../requests/caller.js";
import type { RegistryHost } from "./registry-host.js";
import { encodeError } from "./registry-routes.js";

type Services = Needs<"controller" | "partitions" | "runtime">;

const cannotImport = (topic: string, problem: string): MillraceError =>
  new MillraceError("INVALID_REQUEST", `cannot import the topic ${topic}: ${problem}`);

function ledPartition({ controller, partitions }: Services, name: string): Partition {
  const topic = controller.image.topicsByName.get(name);
  if (topic?.partitions.length !== 1) {
    throw cannotImport(name, "it must exist and have one partition");
  }
  const lookup = partitions.find(topic.topicId, 0);
  if (!lookup.ok) {
    const leader = topic.partitions[0]?.leader;
    throw cannotImport(name, `send this request to its leader, broker ${leader} (${lookup.error})`);
  }
  return lookup.partition;
}

async function readTopic(broker: Services, name: string, steps: Steps): Promise<string[]> {
  const { compute } = broker.runtime;
  const { highWatermark, log } = ledPartition(broker, name);
  const collected = new SchemaImport(compute);
  for await (const bytes of readAll(log, 0)) {
    for (const { header, position } of batchHeaders(bytes)) {
      if (header.isTransactional || !isBatchCrcValid(bytes, position, compute)) {
        throw cannotImport(name, `offset ${header.baseOffset} is damaged or in a transaction`);
      }
      const stored = bytes.subarray(
        position + RECORD_BATCH_HEADER_BYTES,
        position + header.sizeBytes,
      );
      const payload =
        header.codec === "none"
          ? stored
          : await compute.decompress(header.codec, stored, DECOMPRESSED_BYTES_MAX);
      for (const { key, offset, value } of decodeRecords(header, payload)) {
        if (offset >= log.logStartOffset && offset < highWatermark) {
          collected.add(offset, key, value);
        }
        await steps.next();
      }
    }
  }
  return collected.parts();
}

export const importRoute = (host: RegistryHost): Route =>
  operationRoute<string, number>({
    method: "POST",
    path: "/schemas/import/:topic",
    name: "schemas.import",
    operation: {
      authorize: {
        cluster: "alterConfigs",
        topic: "read",
        whole: (topic) => [clusterResource, topicResource(topic)],
      },
      audit: (topic) => [topicText(topic)],
      quota: "time",
      async handle(broker, topic, { caller }) {
        const parts = await readTopic(broker, topic, caller.steps());
        const sendAll = async (validateOnly: boolean): Promise<number> => {
          const parameters = new Map([["validateOnly", String(validateOnly)]]);
          let added = 0;
          for (const body of parts) {
            const request = { operation: "importRecords", subject: "", parameters, body } as const;
            added += Number(await host.execute(request, caller));
          }
          return added;
        };
        // A conflict in any part must show before the first is written.
        await sendAll(true);
        return await sendAll(false);
      },
    },
    decode: ({ params }) => params["topic"] ?? "",
    encodeError,
    encode: (importedVersions) => json(200, { importedVersions }),
  });
