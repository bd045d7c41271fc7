// The fifth check: a new client that knows only one broker's address gets every record that was
// acknowledged before it began, or an error. At a sound broker it gets the records.

import { silentLogger } from "@millrace/runtime";
import { Millrace } from "millrace";
import { KafkaClient } from "../everything/users/kafka-client.js";
import { type Cluster, type Member, urlOf } from "./cluster.js";

const TOPIC = "orders";
/** A small budget makes many pages, so only those without records count. */
const EMPTY_PAGES_MAX = 5;

export interface Visit {
  readonly cluster: Cluster;
  readonly member: Member;
  /** The reader's first offset in each partition. */
  readonly fromOffset: number;
}

/** Reads to the end, and returns the offset that it has reached in each partition. */
type Read = (visit: Visit) => Promise<number[]>;

const readNatively: Read = async ({ cluster, fromOffset, member }) => {
  const runtime = cluster.simulation.node("newcomer").runtime();
  await using client = new Millrace({ runtime, logger: silentLogger, bootstrap: urlOf(member) });
  const consumer = client.consumer({ topics: TOPIC, from: { offset: fromOffset } });
  const reached = cluster.members.map(() => fromOffset);
  for await (const { offset, partition } of consumer.records({ until: "end" })) {
    reached[partition] = offset + 1;
  }
  return reached;
};

interface Page {
  readonly records?: readonly { readonly partition: number; readonly offset: number }[];
  readonly cursor?: string;
  readonly upToDate?: boolean;
}

/** Reads each partition alone, because the error of one would hide the false end of another. */
async function readPages({ cluster, member }: Visit, partition: number): Promise<number> {
  const url = `http://${member.machine.name}:${member.port}/v1/topics/${TOPIC}`;
  let query = `offset=-1&partition=${partition}`;
  let reached = 0;
  for (let emptyPages = 0; emptyPages < EMPTY_PAGES_MAX;) {
    const { body } = await cluster.simulation.node("newcomer").request(`${url}?${query}`);
    const { cursor, records = [], upToDate }: Page = JSON.parse(Buffer.from(body).toString());
    reached = Math.max(reached, ...records.map(({ offset }) => offset + 1));
    if (upToDate === true) {
      return reached;
    }
    emptyPages += records.length === 0 ? 1 : 0;
    query = cursor === undefined ? query : `offset=${cursor}`;
  }
  throw new Error("no page is up to date");
}

function askAsKafka({ cluster, member }: Visit, partition: number): Promise<number> {
  const runtime = cluster.simulation.node("newcomer").runtime();
  return new KafkaClient(runtime, [`${member.machine.name}:${member.port}`]).endOffset(
    TOPIC,
    partition,
  );
}

const readers = {
  "the SDK": (visit: Visit): Promise<number>[] => {
    const all = readNatively(visit);
    return visit.cluster.members.map(async (_, partition) => (await all)[partition] ?? 0);
  },
  HTTP: (visit: Visit): Promise<number>[] =>
    visit.cluster.members.map((_, partition) => readPages(visit, partition)),
  Kafka: (visit: Visit): Promise<number>[] =>
    visit.cluster.members.map((_, partition) => askAsKafka(visit, partition)),
};

export type Protocol = keyof typeof readers;

export const protocols = Object.keys(readers) as Protocol[];

export interface Expectation {
  /** The offset after the last acknowledged record of each partition. */
  readonly ends: readonly number[];
  readonly mayFail: boolean;
}

/** @throws Error if a read ends too early, or fails although it must not */
export async function checkNewcomer(
  protocol: Protocol,
  visit: Visit,
  { ends, mayFail }: Expectation,
): Promise<void> {
  const who = `a new client of ${protocol} at broker ${visit.member.nodeId}`;
  const checks = readers[protocol](visit).map(async (read, partition) => {
    const end = ends[partition] ?? 0;
    const reached = await read.catch((error: unknown) => {
      if (!mayFail) {
        throw new Error(`${who} fails: ${String(error)}`);
      }
    });
    if (reached !== undefined && reached < end) {
      throw new Error(
        `${who} is told that partition ${partition} ends at ${reached}, not at ${end}`,
      );
    }
  });
  await Promise.all(checks);
}
