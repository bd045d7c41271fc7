// The search for record ids in a topic's other partitions. It is needed while the same id may be
// sent to different partitions.

import { partitionsAddedAtMs } from "@millrace/controller";
import { type Duplicates, decodeDuplicates, MillraceError, reasonOf } from "@millrace/protocol";
import type { LogId } from "@millrace/storage";
import { noNodes } from "../../nodes/node-requests.js";
import type { BrokerIds } from "./broker-ids.js";
import type { IdRecord } from "./id-record.js";
import type { Asker } from "./id-window.js";

/** Producers place records by the former partition count until they refresh their metadata. */
const STALE_METADATA_MS = 600_000;
const TIMEOUT_MS = 5_000;

/** Whether the window may have ids that were placed by a smaller partition count. */
export function haveIdsMoved(
  { controller, runtime }: BrokerIds,
  topicId: string,
  windowMs: number,
): boolean {
  const addedAtMs = partitionsAddedAtMs(controller.image, topicId);
  return (
    addedAtMs !== undefined && runtime.clock.nowMs() < addedAtMs + STALE_METADATA_MS + windowMs
  );
}

export const partitionCountOf = (
  { controller }: Pick<BrokerIds, "controller">,
  topicId: string,
): number => controller.image.topicsById.get(topicId)?.partitions.length ?? 0;

/**
 * Returns the committed record of each id that has one, by the id's place in the list.
 * @throws MillraceError `RECORD_ID_PENDING` unless every partition has responded
 */
export async function findElsewhere(
  { controller, nodes = noNodes }: BrokerIds,
  { partition: asking, topicId }: LogId,
  { asker, records }: { readonly asker: Asker; readonly records: readonly IdRecord[] },
): Promise<Duplicates> {
  const all = controller.image.topicsById.get(topicId)?.partitions ?? [];
  const others = all.filter(({ partition }) => partition !== asking);
  const { producerEpoch, producerId } = asker;
  const common = { topicId, asking, partitionCount: all.length, producerId, producerEpoch };
  const recordIds = records.map(({ id }) => id);
  const contents = records.map(({ checksum, digest = "" }) => ({ checksum, digest }));
  const options = { channel: "record-ids", timeoutMs: TIMEOUT_MS } as const;
  const byLeader = [...Map.groupBy(others, ({ leader }) => leader)];
  const responses = Array.from(byLeader, async ([leader, led]) => {
    const partitions = led.map(({ partition }) => partition);
    try {
      const request = { ...common, partitions, recordIds, contents };
      const { body } = await nodes.request(leader, "findDuplicates", request, options);
      return [...decodeDuplicates(body.duplicates)];
    } catch (error) {
      const cause = leader < 0 ? "it has no leader" : reasonOf(error);
      const message = `partition ${partitions.join(" or ")} may have the same record id: ${cause}`;
      throw new MillraceError("RECORD_ID_PENDING", message);
    }
  });
  return new Map((await Promise.all(responses)).flat());
}
