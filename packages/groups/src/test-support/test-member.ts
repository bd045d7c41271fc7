// A member as the protocol asks it to behave, driven by hand.

import { errorName, type RequestOf, type ResponseOf } from "@millrace/protocol";
import type { ModelBroker, ModelConnection, Outcome } from "./model-broker.js";
import { topicIdOf } from "./model-broker.js";

type Settings = NonNullable<RequestOf<"consumerGroupHeartbeat">["settings"]>;
type HeartbeatResponse = ResponseOf<"consumerGroupHeartbeat">;

const defaults: Settings = {
  topics: ["a"],
  pattern: null,
  instanceId: null,
  assignor: null,
  sessionTimeoutMs: 0,
  rebalanceTimeoutMs: 0,
};

export class TestMember {
  readonly id: string;
  settings: Settings;
  connection: ModelConnection;
  epoch = 0;
  /** "a0" -> since which epoch; what it gives up is not in here. */
  has = new Map<string, number>();
  /** What it was told to give up, and still works on. Empty while `isQuick`. */
  releasing = new Map<string, number>();
  /** Gives up at once what it is told to. */
  isQuick = true;
  readonly #broker: ModelBroker;

  constructor(broker: ModelBroker, id: string, settings: Partial<Settings> = {}) {
    this.#broker = broker;
    this.id = id;
    this.settings = { ...defaults, ...settings };
    this.connection = broker.connect();
  }

  /** Its heartbeat as it is now. It joins when it is no member yet. */
  request(maxWaitMs = 0): RequestOf<"consumerGroupHeartbeat"> {
    const partitions = [...this.has.keys(), ...this.releasing.keys()].map((name) => ({
      topicId: topicIdOf(name.slice(0, -1)),
      partitions: [Number(name.slice(-1))],
    }));
    return {
      groupId: "g",
      memberId: this.id,
      memberEpoch: this.epoch,
      partitions,
      maxWaitMs,
      settings: this.epoch === 0 ? this.settings : null,
    };
  }

  /** A heartbeat that waits; `adopt` its response yourself. */
  wait(maxWaitMs = 10_000): Promise<Outcome<HeartbeatResponse>> {
    return this.#broker.settle(
      this.#broker.groups.heartbeat(this.request(maxWaitMs), this.connection),
    );
  }

  /** One heartbeat that does not wait. Returns the error, if there was one. */
  async beat(): Promise<string | undefined> {
    const { answer, error } = await this.wait(0);
    if (answer !== undefined) {
      this.adopt(answer);
    }
    return error;
  }

  adopt({ memberEpoch, partitions }: HeartbeatResponse): void {
    const now = new Map<string, number>(
      partitions.flatMap(({ topicId, epoch, partitions: numbers }) =>
        numbers.map((partition) => [`${this.#nameOf(topicId)}${partition}`, epoch] as const),
      ),
    );
    for (const [name, epoch] of this.has) {
      if (!now.has(name) && !this.isQuick) {
        this.releasing.set(name, epoch);
      }
    }
    this.epoch = memberEpoch;
    this.has = now;
  }

  /** Commits `offset` for a partition ("a0"), as of the epoch that it knows or of `epoch`. */
  async commit(name: string, offset: number, epoch?: number): Promise<string> {
    const since = epoch ?? this.has.get(name) ?? this.releasing.get(name) ?? 0;
    const entry = {
      topicId: topicIdOf(name.slice(0, -1)),
      partition: Number(name.slice(-1)),
      epoch: since,
      offset,
      leaderEpoch: 0,
      metadata: null,
      progress: null,
    };
    const request = { groupId: "g", memberId: this.id, partitions: [entry] };
    const { answer, error } = await this.#broker.settle(
      this.#broker.groups.commit(request, this.connection),
    );
    return error ?? errorName(answer?.partitions[0]?.errorCode ?? -1);
  }

  leave(isRestarting = false): Promise<unknown> {
    const members = [{ memberId: this.id, instanceId: null }];
    return this.#broker.settle(this.#broker.groups.leave({ groupId: "g", members, isRestarting }));
  }

  #nameOf(topicId: string): string {
    return (
      [...this.#broker.topics.values()].find((topic) => topic.topicId === topicId)?.name ?? "?"
    );
  }
}

/** Lets the members send heartbeats until nothing changes any more; returns what each has then. */
export async function converge(...members: readonly TestMember[]): Promise<Record<string, string>> {
  const owners = (): Record<string, string> =>
    Object.fromEntries(members.map(({ id, has }) => [id, [...has.keys()].sort().join(" ")]));
  for (let before = ""; before !== JSON.stringify(owners());) {
    before = JSON.stringify(owners());
    for (let round = 0; round < 3; round++) {
      for (const member of members) {
        await member.beat();
      }
    }
  }
  return owners();
}
