// Every list of every request at its greatest length, in all three protocols, ready to be sent to a
// broker. A test counts the work that each causes, and a benchmark measures its time.

import { connect, type Socket } from "node:net";
import { ELEMENTS_MAX, encodeRequest } from "@millrace/kafka-protocol";
import { NAMES_MAX } from "@millrace/protocol";
import { Millrace } from "millrace";
import { FORBIDDEN, type Forbidden, type Kind, kinds, type Names, namesOf } from "./list-names.js";
import { longKafkaLists, longKafkaRequest } from "./long-kafka-lists.js";
import { longLists, longRequest } from "./long-lists.js";
import { RawClient } from "./raw-client.js";

/** The size of the native requests. It is enough for 100,000 partitions, the schemas' limit. */
const FRAME_BYTES = 5_000_000;
/** The size of an HTTP body, which is the default of `max.message.bytes`. */
const BODY_BYTES = 1024 * 1024;
const BINARY_FRAME = 2;

/** A broker with the ACLs of `enforceAcls`. */
export interface Target {
  readonly port: number;
  readonly forbidden: Forbidden;
  /** The partitions of the allowed topic. */
  readonly partitions: number;
}

export interface LongRequest {
  readonly name: string;
  /**
   * Connects, and encodes the request. The returned function sends it, and resolves when the whole
   * response has arrived. It rejects if the broker closes the connection instead.
   */
  readonly prepare: (target: Target) => Promise<() => Promise<void>>;
}

/**
 * Enforces ACLs, and allows anonymous clients each operation on all but the forbidden names, without
 * making them superusers. The broker then checks every entry of a list, and describes it for the audit log.
 */
export async function enforceAcls(url: string): Promise<Forbidden> {
  await using client = new Millrace(url);
  const admin = client.admin();
  const { acls, users } = admin;
  const { topicId } = await admin.createTopic(FORBIDDEN);
  await users.create("admin", "correct-horse-battery-staple");
  const all = { effect: "allow", operation: "all", patternType: "literal" } as const;
  const denial = {
    effect: "deny",
    operation: "all",
    principal: "ANONYMOUS",
    patternType: "prefixed",
    name: FORBIDDEN,
  } as const;
  const named = ["topic", "group", "transactionalId"] as const;
  await acls.add([
    { ...all, principal: "admin", resourceType: "everything", name: "" },
    { ...all, principal: "ANONYMOUS", resourceType: "cluster", name: "" },
    ...named.map((resourceType) => ({ ...all, principal: "ANONYMOUS", resourceType, name: "*" })),
    ...named.map((resourceType) => ({ ...denial, resourceType })),
  ]);
  await acls.enforce();
  return { topicId: topicId ?? "" };
}

/** Creates the allowed topic, which an earlier request may have deleted, and returns the names. */
async function namesAt({ forbidden, partitions, port }: Target, kind: Kind): Promise<Names> {
  const client = await RawClient.greeted(port);
  const topic = "allowed";
  // The largest `max.message.bytes` of all topics sets the broker's limit on frames.
  const config = { "max.message.bytes": String(FRAME_BYTES), "key.index": "true" };
  const wanted = { name: topic, partitions, replicationFactor: 1, config };
  const request = { topics: [wanted], validateOnly: false, timeoutMs: 60_000 };
  await client.request("createTopics", request);
  const { body } = await client.request("metadata", { topics: [topic], topicIds: [] });
  client.destroy();
  return namesOf(kind, { topic, topicId: body.topics[0]?.topicId ?? "" }, forbidden);
}

/** A connection that has asked for the versions: before that only short messages are taken. */
async function openKafka(port: number): Promise<Socket> {
  const socket = connect(port, "127.0.0.1");
  const header = { apiVersion: 0, correlationId: 1, clientId: null };
  const versions = Buffer.concat(encodeRequest("apiVersions", header, {}));
  await askKafka(socket, versions);
  return socket;
}

/** Resolves when the whole response has arrived. */
function askKafka(socket: Socket, message: Uint8Array): Promise<void> {
  const length = Buffer.alloc(4);
  length.writeInt32BE(message.length);
  socket.write(Buffer.concat([length, message]));
  return new Promise((resolve, reject) => {
    let bytesLeft: number | undefined;
    const onData = (chunk: Buffer): void => {
      bytesLeft = (bytesLeft ?? chunk.readInt32BE() + 4) - chunk.length;
      if (bytesLeft <= 0) {
        socket.off("data", onData);
        resolve();
      }
    };
    socket.on("data", onData);
    socket.on("error", () => {});
    socket.on("close", () => reject(new Error("the broker closed the connection")));
  });
}

const nativeRequests = (kind: Kind): LongRequest[] =>
  longLists.map((list) => ({
    name: `${list.api} ${list.path}, ${kind}`,
    async prepare(target) {
      const frame = longRequest(list, await namesAt(target, kind), FRAME_BYTES);
      const client = await RawClient.greeted(target.port);
      return async () => {
        client.send(frame);
        // The response is not decoded, because it can have more items than a client accepts.
        const { opcode } = await client.nextFrame();
        client.destroy();
        if (opcode !== BINARY_FRAME) {
          throw new Error("the broker closed the connection");
        }
      };
    },
  }));

/** An outer list with more than `NAMES_MAX` entries may be refused before any work, so it has both lengths. */
const kafkaRequests = (kind: Kind): LongRequest[] =>
  longKafkaLists.flatMap((list) =>
    (list.path.includes("[]") ? [ELEMENTS_MAX] : [NAMES_MAX, ELEMENTS_MAX]).map((maxLength) => ({
      name: `Kafka's ${list.api} ${list.path} up to ${maxLength}, ${kind}`,
      async prepare(target) {
        const message = longKafkaRequest(list, await namesAt(target, kind), maxLength);
        const socket = await openKafka(target.port);
        return async () => {
          await askKafka(socket, message);
          socket.destroy();
        };
      },
    })),
  );

const lines = (line: string): string => `${line}\n`.repeat(BODY_BYTES / (line.length + 1));
const headers = Array.from({ length: BODY_BYTES / 24 }, () => ({ key: "a", value: "" }));

/** The routes whose bodies are lists: the path below a topic, and the body. */
const httpBodies: readonly (readonly [name: string, path: string, body: string])[] = [
  ["records", "", lines('{"value":""}')],
  ["headers of a record", "", `${JSON.stringify({ value: "", headers })}\n`],
  ["numbers in a value", "", `{"value":[${"0,".repeat(BODY_BYTES / 2 - 8)}0]}\n`],
  ["records of a key", "/keys/k", lines(`{"value":"${"x".repeat(94)}"}`)],
];

const httpRequests = (kind: Kind): LongRequest[] =>
  httpBodies.map(([name, path, body]) => ({
    name: `HTTP's ${name}, ${kind}`,
    async prepare(target) {
      const topic = (await namesAt(target, kind)).name(1);
      return async () => {
        const response = await fetch(`http://127.0.0.1:${target.port}/v1/topics/${topic}${path}`, {
          method: "POST",
          headers: {
            "content-type": "application/x-ndjson",
            ...(path !== "" && { "if-match": '"any"' }),
          },
          body,
        });
        const text = await response.text();
        if (response.ok !== (kind === "allowed")) {
          throw new Error(`${response.status}: ${text.slice(0, 200)}`);
        }
      };
    },
  }));

/** This request creates thousands of logs, which would keep the broker busy during later ones. */
const isLast = ({ name }: LongRequest): number => Number(name === "createTopics /topics, unknown");

/** Send them in this order to one broker: the topics and rules of one slow down the later ones. */
export const longRequests: readonly LongRequest[] = kinds
  .flatMap((kind) => [...nativeRequests(kind), ...kafkaRequests(kind), ...httpRequests(kind)])
  .sort((one, other) => isLast(one) - isLast(other));
