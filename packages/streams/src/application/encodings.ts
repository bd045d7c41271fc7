// Keeps an application from reading its `keyBy` topics with other serdes than it wrote them with.

import { Admin } from "@millrace/client-admin";
import { type ClusterClient, refusal } from "@millrace/client-core";
import type { AbortSignalLike } from "@millrace/runtime";
import type { Graph } from "../topology/graph.js";
import {
  changeRefusal,
  type Encodings,
  ifExists,
  type Manifest,
  writeManifest,
} from "./manifest.js";
import { type ReadOptions, readToEnd } from "./read-to-end.js";

const UNNAMED = "a serde without an encoding";

export const encodingsOf = ({ inputs }: Graph): Encodings =>
  Object.fromEntries(
    inputs
      .filter(({ copiesTable, role }) => role === "keyBy" && copiesTable === undefined)
      .map(({ key, topic, value }) => [
        topic,
        { key: key.encoding ?? UNNAMED, value: value.encoding ?? UNNAMED },
      ]),
  );

/**
 * Records the encodings if they are new. Keys address the state, so their encoding is fixed. The
 * encoding of values can change while their topic has no unread records.
 * @throws MillraceError `INVALID_CONFIG_VALUE`
 */
export async function checkEncodings(
  client: ClusterClient,
  graph: Graph,
  stored: Manifest,
  signal: AbortSignalLike,
): Promise<void> {
  const { name } = graph;
  const encodings = encodingsOf(graph);
  let isChanged = false;
  for (const [topic, { key, value }] of Object.entries(encodings)) {
    const was = stored.encodings?.[topic];
    if (was !== undefined && was.key !== key) {
      throw changeRefusal(name, [`the keys of ${topic} had ${was.key} and have ${key}`]);
    }
    if (
      was !== undefined &&
      was.value !== value &&
      !(await isDrained(client, name, topic, signal))
    ) {
      throw refusal(
        `the values of ${topic} had ${was.value} and have ${value}; run the earlier version until it has no lag, stop all its processes, and then start this one`,
      );
    }
    isChanged ||= was?.value !== value;
  }
  if (isChanged) {
    await writeManifest(client, name, { ...stored, encodings }, signal);
  }
}

/** Returns whether no process runs, and the unread records of a topic are only watermarks. */
async function isDrained(
  client: ClusterClient,
  group: string,
  topic: string,
  signal: AbortSignalLike,
): Promise<boolean> {
  const admin = new Admin({ client });
  const members = (await ifExists(admin.describeGroup(group, { signal })))?.members ?? [];
  const offsets = (await ifExists(admin.listGroupOffsets(group, { signal }))) ?? [];
  const { partitions } = await admin.describeTopic(topic, { signal });
  let hasRecords = false;
  for (const { logStartOffset, partition } of members.length === 0 ? partitions : []) {
    const committed = offsets.find((each) => each.topic === topic && each.partition === partition);
    const offset = Math.max(committed?.offset ?? 0, logStartOffset);
    const onBatch: ReadOptions["onBatch"] = (batch) => {
      hasRecords ||= [...batch].some(({ key }) => key !== null);
    };
    await readToEnd(client, { topic, partition, offset, signal, onBatch });
  }
  return members.length === 0 && !hasRecords;
}
