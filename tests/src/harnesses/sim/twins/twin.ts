// One twin plays the scenario, and writes down everything that must not depend on its variant.

import type { Simulation } from "@millrace/simulation";
import { isMillraceError, type Millrace } from "millrace";
import { schemaHeader, schemaWith } from "../everything/applications/schemas.js";
import { type Change, recordIds, type Scenario, type Send, topics } from "./scenario.js";
import { type Move, Stage } from "./stage.js";

export interface Variant {
  readonly isDelayed: boolean;
  readonly move?: Move;
}

const MESSAGE_BYTES_MAX = 2_000;
/** A round's sends end before the first of them is due. */
const DELAY_MS = 1_000;
/** A move ends before the records that wait during it are due. */
const DELAY_OVER_MOVE_MS = 10_000;
const ENFORCEMENT = "confluent.value.schema.validation";
const WINDOW = "deduplication.window.ms";

/** Returns the twin's transcript. */
export async function play(
  simulation: Simulation,
  { moveRound, rounds }: Scenario,
  { isDelayed, move }: Variant,
): Promise<string[]> {
  const stage = await Stage.open(simulation);
  const schemaId = await createTopics(stage.client);
  const lines: string[] = [];
  for (const [index, { change, sends }] of rounds.entries()) {
    const moves = move !== undefined && index === moveRound;
    const delayMs = isDelayed ? (moves ? DELAY_OVER_MOVE_MS : DELAY_MS) : undefined;
    const said: string[] = [];
    for (const send of sends) {
      said.push(`${describe(send)}: ${await attempt(stage.client, send, { delayMs, schemaId })}`);
    }
    const dueAtMs = simulation.nowMs + (delayMs ?? 0);
    if (moves) {
      await stage.move(move);
    }
    await simulation.sleep(Math.max(0, dueAtMs - simulation.nowMs) + 500);
    for (const topic of topics) {
      said.push(...(await contentOf(stage.client, topic)));
    }
    await apply(stage.client, change);
    lines.push(...[...said, change].map((line) => `round ${index}: ${line}`));
  }
  return lines;
}

/** Returns the id of the enforced schema. */
async function createTopics(client: Millrace): Promise<number> {
  const admin = client.admin();
  const create = (topic: string, config: Record<string, string>): Promise<unknown> =>
    admin.createTopic(topic, {
      partitions: 2,
      config: { "max.message.bytes": String(MESSAGE_BYTES_MAX), ...config },
    });
  await create("plain", {});
  await create("strict", { [ENFORCEMENT]: "true" });
  await create("compacted", { "cleanup.policy": "compact" });
  const schema = { schemaType: "AVRO", schema: schemaWith("claim") } as const;
  return (await client.schemas.register("strict-value", schema)).id;
}

const describe = ({ isInTransaction, recordId = "no id", topic, value }: Send): string =>
  `${isInTransaction ? "commit" : "send"} ${value} with ${recordId} to ${topic}`;

/** Returns what the sender is told. */
async function attempt(
  client: Millrace,
  { hasSchema, isInTransaction, isTooLarge, ...send }: Send,
  { delayMs, schemaId }: { delayMs: number | undefined; schemaId: number },
): Promise<string> {
  const headers = [
    ...(hasSchema ? [schemaHeader(schemaId)] : []),
    ...(isTooLarge ? [{ key: "ballast", value: "x".repeat(MESSAGE_BYTES_MAX) }] : []),
  ];
  const record = { ...send, headers, delayMs };
  const duplicateOf = async (): Promise<{ readonly differs?: boolean | undefined } | undefined> => {
    if (isInTransaction) {
      const tx = await client.transaction((scope) => {
        scope.send(record);
        return scope;
      });
      return tx.duplicates[0];
    }
    await using producer = client.producer();
    const sent = await producer.send(record);
    return sent.duplicate === true ? sent : undefined;
  };
  try {
    const duplicate = await duplicateOf();
    return duplicate === undefined ? "stored" : `duplicate, differs: ${duplicate.differs === true}`;
  } catch (error) {
    if (!isMillraceError(error)) {
      throw error;
    }
    return `refused with ${error.code}`;
  }
}

/** Describes the records without their offsets and order, because duplicates and markers leave gaps. */
async function contentOf(client: Millrace, topic: string): Promise<string[]> {
  await using consumer = client.consumer({ topics: topic, from: "earliest", onExpired: "deliver" });
  const byPlace = new Map<string, string>();
  for await (const record of consumer.records({ until: "end" })) {
    const { expiresAt, offset, partition, recordId, timestamp } = record;
    const life = expiresAt === undefined ? "for ever" : `${expiresAt - timestamp} ms`;
    const text = `${record.keyText()}=${record.text()} with ${recordId} lives ${life}`;
    byPlace.set(`${partition}@${offset}`, `${topic}-${partition}: ${text}`);
  }
  const lines = [...byPlace.values()].sort();
  await using admin = client.admin();
  for (const recordId of recordIds) {
    const found = await admin.findRecord({ topic, recordId });
    const record = found && byPlace.get(`${found.partition}@${found.offset}`);
    lines.push(`${recordId} of ${topic} finds ${record}`);
  }
  return lines;
}

async function apply(client: Millrace, change: Change): Promise<void> {
  await using admin = client.admin();
  const set = (topic: string, key: string, value: string): Promise<unknown> =>
    admin.alterConfig({ topic }, { set: { [key]: value } });
  const ends = await admin.listOffsets("plain", "latest");
  const trims = ends.map(({ offset, partition }) => ({ partition, beforeOffset: offset ?? 0 }));
  const changes: Readonly<Record<Change, () => Promise<unknown>>> = {
    none: () => Promise.resolve(),
    trim: () => admin.deleteRecords("plain", trims),
    "add a partition": () =>
      admin.createPartitions("plain", ends.length + 1, { allowReordering: true }),
    "turn ids off": () => set("plain", WINDOW, "0"),
    // Only its delivery would find that a delayed record repeats one from the time without ids.
    "turn ids on": () => changes.trim().then(() => set("plain", WINDOW, "3600000")),
    "enforce the schema": () => set("strict", ENFORCEMENT, "true"),
    "drop the enforcement": () => set("strict", ENFORCEMENT, "false"),
  };
  await changes[change]();
}
