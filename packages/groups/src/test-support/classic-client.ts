// A member that speaks Kafka's classic protocol, driven by hand: as the clients do, it joins, asks
// for its partitions, and joins again when it is told that the members meet.

import { errorName, type RequestOf } from "@millrace/protocol";
import type { ClassicJoin, ClassicJoined, ClassicSynced } from "../classic-requests.js";
import { type ModelBroker, type ModelConnection, type Outcome, topicIdOf } from "./model-broker.js";

/** How long the first members wait for others here. */
export const MOMENT_MS = 100;

const encoder = new TextEncoder();
const decoder = new TextDecoder();

export class ClassicClient {
  broker: ModelBroker;
  connection: ModelConnection;
  memberId = "";
  generationId = -1;
  /** What the leader told it. */
  assignment = "";
  /** Member ids with what each said, when this one leads. */
  followers: readonly string[] = [];
  options: Partial<ClassicJoin>;

  constructor(broker: ModelBroker, options: Partial<ClassicJoin> = {}) {
    this.broker = broker;
    this.connection = broker.connect();
    this.options = options;
  }

  get instanceId(): string | null {
    return this.options.instanceId ?? null;
  }

  /** Sends JoinGroup; the response may take its time. */
  join(): Promise<Outcome<ClassicJoined>> {
    const { broker, connection, memberId } = this;
    const request: ClassicJoin = {
      groupId: "g",
      memberId,
      instanceId: null,
      clientPrefix: "client",
      sessionTimeoutMs: 10_000,
      rebalanceTimeoutMs: 60_000,
      protocolType: "consumer",
      protocols: [{ name: "range", metadata: encoder.encode("topics") }],
      requiresKnownMember: false,
      ...this.options,
    };
    return broker.settle(broker.groups.joinClassic(request, connection));
  }

  joined({ answer }: Outcome<ClassicJoined>): void {
    if (answer !== undefined) {
      this.memberId = answer.memberId;
      this.generationId = answer.generationId;
      this.followers = answer.members.map(
        ({ memberId, metadata }) => `${memberId}: ${decoder.decode(metadata)}`,
      );
    }
  }

  /** The leader gives each member its own id, in capitals. */
  sync(): Promise<Outcome<ClassicSynced>> {
    const { broker, connection, generationId, instanceId, memberId } = this;
    const assignments = this.followers.map((each) => {
      const id = each.split(": ")[0] ?? "";
      return { memberId: id, assignment: encoder.encode(`for ${id}`) };
    });
    const request = { groupId: "g", generationId, memberId, instanceId, assignments };
    return broker.settle(broker.groups.syncClassic(request, connection));
  }

  synced({ answer }: Outcome<ClassicSynced>): void {
    this.assignment = decoder.decode(answer?.assignment ?? new Uint8Array());
  }

  async beat(): Promise<string> {
    const { broker, connection, generationId, instanceId, memberId } = this;
    const request = { groupId: "g", generationId, memberId, instanceId };
    return (
      (await broker.settle(broker.groups.heartbeatClassic(request, connection))).error ?? "NONE"
    );
  }

  async commit(offset: number): Promise<string> {
    const { broker, connection, generationId: epoch, instanceId, memberId } = this;
    const entry = { topicId: topicIdOf("a"), partition: 0, epoch, offset };
    const partitions = [{ ...entry, leaderEpoch: -1, metadata: null, progress: null }];
    const request = { groupId: "g", memberId, instanceId, partitions };
    const { answer, error } = await broker.settle(broker.groups.commit(request, connection));
    return error ?? errorName(answer?.partitions[0]?.errorCode ?? -1);
  }

  leave(): Promise<unknown> {
    const members: RequestOf<"leaveGroup">["members"] = [
      { memberId: this.memberId, instanceId: this.instanceId },
    ];
    const request = { groupId: "g", members, isRestarting: false };
    return this.broker.settle(this.broker.groups.leave(request));
  }
}

/** All of them join, the leader assigns, and each gets its own. */
export async function meet(...clients: readonly ClassicClient[]): Promise<void> {
  await gather(...clients);
  const synced = await Promise.all(clients.map((client) => client.sync()));
  for (const [index, client] of clients.entries()) {
    client.synced(synced[index] ?? {});
  }
}

/** All of them join. */
export async function gather(...clients: readonly ClassicClient[]): Promise<void> {
  const joined = await Promise.all(clients.map((client) => client.join()));
  await clients[0]?.broker.advance(MOMENT_MS);
  for (const [index, client] of clients.entries()) {
    client.joined(joined[index] ?? {});
  }
}
