// Groups whose members assign the partitions themselves, and committed offsets.

import type { RequestInput, ResponseOf } from "@millrace/kafka-protocol";
import { encodeConsumerAssignment } from "@millrace/kafka-protocol";
import type { Connection } from "../connection.js";
import type { Scenario, Session } from "../session.js";
import {
  committedRequest,
  coordinated,
  createTopic,
  missingTopic,
  offsetsOf,
  type Topic,
} from "./steps.js";

const MEMBER_ID_REQUIRED = 79;
const REBALANCE_IN_PROGRESS = 27;
const STATIC_MEMBERS_FROM = 5;

/** Returns a consumer's subscription in version 0. Real clients keep their state in `userData`. */
function subscription({ name }: Topic, userData: string): Uint8Array {
  const head = [0, 0, 0, 0, 0, 1, 0, name.length];
  const tail = [0, 0, 0, userData.length];
  return Buffer.concat([head, name, tail, userData].map((part) => Buffer.from(part as string)));
}

interface Membership {
  readonly groupId: string;
  readonly topic: Topic;
  readonly groupInstanceId?: string;
}

class Member {
  readonly #session: Session;
  readonly #topic: Topic;
  readonly #connection: Promise<Connection>;
  name: RequestInput<"heartbeat">;

  constructor(session: Session, { groupId, groupInstanceId, topic }: Membership) {
    this.#session = session;
    this.#topic = topic;
    this.#connection = session.connect();
    this.name = {
      groupId,
      memberId: "",
      generationId: -1,
      groupInstanceId: groupInstanceId ?? null,
    };
  }

  joinRequest(userData = ""): RequestInput<"joinGroup"> {
    return {
      ...this.name,
      sessionTimeoutMs: 60_000,
      rebalanceTimeoutMs: 60_000,
      protocolType: "consumer",
      protocols: [{ name: "range", metadata: subscription(this.#topic, userData) }],
    };
  }

  /** Resolves when the round is complete. The caller compares the response, in a fixed order. */
  async join(userData = ""): Promise<ResponseOf<"joinGroup">> {
    const connection = await this.#connection;
    const joined = await this.#session.send("joinGroup", this.joinRequest(userData), {
      connection,
    });
    this.name = { ...this.name, memberId: joined.memberId, generationId: joined.generationId };
    return joined.errorCode === MEMBER_ID_REQUIRED ? await this.join(userData) : joined;
  }

  /** Gives each of `members` the partition of its position. */
  async sync(step: string, members: readonly Member[] = [], fields = {}): Promise<void> {
    const assignments = members.map(({ name: { memberId } }, partition) => ({
      memberId,
      assignment: encodeConsumerAssignment([{ topic: this.#topic.name, partitions: [partition] }]),
    }));
    const protocol = { protocolType: "consumer", protocolName: "range" };
    const request = { ...this.name, ...protocol, assignments, ...fields };
    await this.#session.compare(step, "syncGroup", request, { connection: await this.#connection });
  }

  async heartbeat(step: string, fields = {}): Promise<void> {
    await this.#session.compare(step, "heartbeat", { ...this.name, ...fields });
  }

  async commit(step: string, fields = {}): Promise<void> {
    const { generationId, ...name } = this.name;
    const topics = offsetsOf(this.#topic, 3);
    const request = { ...name, generationIdOrMemberEpoch: generationId, topics, ...fields };
    await this.#session.compare(step, "offsetCommit", request);
  }

  async leave(step: string): Promise<void> {
    await this.#session.compare(step, "leaveGroup", { ...this.name, members: [this.name] });
  }
}

function joined(s: Session, step: string, response: ResponseOf<"joinGroup">): void {
  s.observe({ step, api: "joinGroup", version: s.version("joinGroup") }, response);
}

/** Lets `second` join the group that `first` leads, up to the point where the leader assigns. */
async function addMember(s: Session, first: Member, second: Member): Promise<void> {
  const joining = second.join();
  await s.compare("told to rejoin", "heartbeat", first.name, {
    until: ({ errorCode }) => errorCode === REBALANCE_IN_PROGRESS,
  });
  await first.commit("commit while members join");
  const leading = await first.join();
  joined(s, "follower joins", await joining);
  joined(s, "leader rejoins", leading);
}

async function placeOf(s: Session): Promise<Membership> {
  return { topic: await createTopic(s, { partitions: 2 }), groupId: await coordinated(s, "group") };
}

const memberApis = ["joinGroup", "syncGroup", "heartbeat", "leaveGroup", "offsetCommit"] as const;

export const classicGroupScenarios: readonly Scenario[] = [
  {
    name: "finding coordinators",
    apis: ["findCoordinator"],
    async run(s) {
      const key = s.name("group");
      await s.compare("group", "findCoordinator", { key, coordinatorKeys: [key, s.name("other")] });
      await s.compare("transaction", "findCoordinator", {
        key,
        coordinatorKeys: [key],
        keyType: 1,
      });
    },
  },
  {
    name: "classic group",
    apis: memberApis,
    async run(s) {
      const place = await placeOf(s);
      const [first, second] = [new Member(s, place), new Member(s, place)];
      joined(s, "first joins", await first.join());
      await first.sync("first assigns", [first]);
      await first.heartbeat("heartbeat");
      await first.heartbeat("old generation", { generationId: 0 });
      await first.heartbeat("unknown member", { memberId: "gone" });
      await first.heartbeat("unknown group", { groupId: s.name("unknown") });
      await first.commit("commit");
      await first.commit("commit of an old generation", { generationIdOrMemberEpoch: 0 });
      await first.commit("commit of an unknown member", { memberId: "gone" });
      await first.commit("commit from outside", { memberId: "", generationIdOrMemberEpoch: -1 });
      await first.commit("commit to an unknown group", { groupId: s.name("unknown") });
      await addMember(s, first, second);
      await first.commit("commit while the leader assigns");
      await first.heartbeat("heartbeat while the leader assigns");
      await first.sync("sync of an old generation", [], { generationId: 1 });
      await first.sync("leader assigns", [first, second]);
      await second.sync("follower syncs");
      await second.sync("sync with another protocol", [], { protocolName: "other" });
      await second.leave("leave");
      await second.leave("leave again");
      await first.heartbeat("heartbeat after the leave");
    },
  },
  {
    name: "a member's offsets in a transaction",
    apis: [],
    async run(s) {
      const place = await placeOf(s);
      const member = new Member(s, place);
      const transactionalId = await coordinated(s, "id", 1);
      const producer = await s.send("initProducerId", {
        transactionalId,
        transactionTimeoutMs: 60_000,
      });
      joined(s, "join", await member.join());
      const commit = (step: string, generationIdOrMemberEpoch: number) =>
        s.compare(step, "txnOffsetCommit", {
          ...member.name,
          ...producer,
          transactionalId,
          generationIdOrMemberEpoch,
          topics: offsetsOf(place.topic, 1),
        });
      await commit("while the leader assigns", member.name.generationId);
      await commit("of an old generation", 0);
    },
  },
  {
    name: "refused joins",
    apis: ["joinGroup"],
    async run(s) {
      const place = await placeOf(s);
      const first = new Member(s, place);
      joined(s, "first joins", await first.join());
      await first.sync("first assigns", [first]);
      const request = new Member(s, place).joinRequest();
      const join = (step: string, fields: object) =>
        s.compare(step, "joinGroup", { ...request, ...fields });
      await join("empty group id", { groupId: "" });
      await join("short session", { sessionTimeoutMs: 1 });
      await join("other protocol type", { protocolType: "connect" });
      await join("other assignor", { protocols: [{ name: "other", metadata: new Uint8Array() }] });
      await join("no assignor", { groupId: s.name("new"), protocols: [] });
      await join("new member of a new group", { groupId: s.name("fresh") });
      await join("unknown member of an unknown group", {
        groupId: s.name("unknown"),
        memberId: "gone",
      });
      await s.compare(
        "long group id",
        "joinGroup",
        { ...request, groupId: s.name("g".repeat(250)) },
        {
          view: ({ errorCode }) => ({ errorCode }),
        },
      );
    },
  },
  {
    name: "static members",
    apis: ["joinGroup"],
    async run(s) {
      if (s.version("joinGroup") < STATIC_MEMBERS_FROM) {
        return;
      }
      const place = await placeOf(s);
      const instance = (groupInstanceId: string) => new Member(s, { ...place, groupInstanceId });
      const [first, second] = [instance("a"), instance("b")];
      joined(s, "first joins", await first.join());
      await first.sync("first assigns", [first]);
      await addMember(s, first, second);
      await first.sync("leader assigns", [first, second]);
      await second.sync("follower syncs");
      const follower = instance("b");
      joined(s, "follower restarts", await follower.join("new process"));
      await follower.sync("follower has its partition");
      await first.heartbeat("leader notices nothing");
      await second.heartbeat("former follower's heartbeat");
      await second.commit("former follower's commit");
      const leader = instance("a");
      joined(s, "leader restarts", await leader.join("new process"));
      await leader.sync("leader has its partition");
      await follower.heartbeat("follower notices nothing");
      const members = ["b", "unknown"].map((groupInstanceId) => ({
        memberId: "",
        groupInstanceId,
      }));
      await s.compare("removed by name", "leaveGroup", { groupId: place.groupId, members });
    },
  },
  {
    name: "committed offsets",
    apis: ["offsetCommit", "offsetFetch"],
    async run(s) {
      const { groupId, topic } = await placeOf(s);
      const commit = (step: string, topics: RequestInput<"offsetCommit">["topics"]) =>
        s.compare(step, "offsetCommit", { groupId, memberId: "", topics });
      await s.compare("unknown group", "offsetFetch", committedRequest(groupId, topic));
      await commit("commit", offsetsOf(topic, 3));
      await commit("unknown topic", offsetsOf(missingTopic(s), 3));
      await commit("unknown partition", offsetsOf(topic, 3, 9));
      const long = { partitionIndex: 1, committedOffset: 1, committedMetadata: "m".repeat(5_000) };
      await commit("long metadata", [{ name: topic.name, partitions: [long] }]);
      await s.compare("by topic", "offsetFetch", committedRequest(groupId, topic));
      await s.compare(
        "of an unknown topic",
        "offsetFetch",
        committedRequest(groupId, missingTopic(s)),
      );
      if (s.version("offsetFetch") >= 2) {
        await s.compare("all", "offsetFetch", committedRequest(groupId, null));
      }
      await commit("reset to the start", offsetsOf(topic, -2));
      await s.compare("after the reset", "offsetFetch", committedRequest(groupId, topic));
    },
  },
  {
    name: "administering classic groups",
    apis: ["describeGroups", "listGroups", "deleteGroups"],
    async run(s) {
      const place = await placeOf(s);
      const { groupId, topic } = place;
      const [simple, unknown] = [s.name("simple"), s.name("unknown")];
      const other = await createTopic(s, { short: "other" });
      const member = new Member(s, place);
      const describe = (step: string, groups: readonly string[]) =>
        s.compare(step, "describeGroups", { groups, includeAuthorizedOperations: true });
      joined(s, "join", await member.join());
      await describe("while the leader assigns", [groupId]);
      await member.sync("sync", [member]);
      await member.commit("commit", { topics: [...offsetsOf(topic, 1), ...offsetsOf(other, 1)] });
      await s.send("offsetCommit", { groupId: simple, memberId: "", topics: offsetsOf(topic, 1) });
      await describe("describe", [groupId, simple, unknown]);
      const list = (step: string, filters: RequestInput<"listGroups">) =>
        s.compare(step, "listGroups", filters, {
          view: (response) => ({
            ...response,
            groups: response.groups.filter((one) => s.owns(one.groupId)),
          }),
        });
      await list("list", {});
      await list("by state", { statesFilter: ["stable"] });
      await list("by type", { typesFilter: ["Consumer"] });
      const topics = [topic, other, missingTopic(s)].map(({ name }) => ({
        name,
        partitions: [{ partitionIndex: 0 }],
      }));
      await s.compare("delete offsets", "offsetDelete", { groupId, topics });
      await s.compare("delete offsets of no group", "offsetDelete", { groupId: unknown, topics });
      await s.compare("delete", "deleteGroups", { groupsNames: [groupId, simple, unknown] });
      await member.leave("leave");
      await s.compare(
        "empty",
        "describeGroups",
        { groups: [groupId] },
        {
          until: ({ groups }) => groups[0]?.groupState === "Empty",
        },
      );
    },
  },
];
