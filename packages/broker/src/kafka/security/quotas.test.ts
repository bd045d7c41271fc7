import { errorCode } from "@millrace/protocol";
import { describe, expect, it } from "vitest";
import { KafkaClient } from "../../testing/kafka-client.js";
import { type RunningBroker, World } from "../../testing/simulated-broker.js";
import { createUsers } from "../../testing/users.js";

const withKafka = (
  body: (kafka: KafkaClient, world: World, running: RunningBroker) => Promise<void>,
): Promise<void> =>
  World.run(async ({ running, world }) => {
    await body(await KafkaClient.open(world.clientRuntime.network), world, running);
  });

const user = (entityName: string | null) => ({ entityType: "user", entityName });
const client = (entityName: string | null) => ({ entityType: "client-id", entityName });
const set = (key: string, value: number) => ({ key, value, remove: false });

describe("kafka-configs.sh", () => {
  it("sets quotas, finds them as it likes, and hears why one is refused", () =>
    withKafka(async (kafka) => {
      const { entries } = await kafka.request("alterClientQuotas", {
        entries: [
          { entity: [user("alice")], ops: [set("producer_byte_rate", 1_024)] },
          { entity: [user("alice"), client("web")], ops: [set("consumer_byte_rate", 2_048)] },
          { entity: [user(null)], ops: [set("request_percentage", 50)] },
          { entity: [{ entityType: "ip", entityName: "1.2.3.4" }], ops: [] },
          { entity: [user("bob")], ops: [set("connection_creation_rate", 1)] },
          { entity: [user("bob")], ops: [set("request_percentage", 0.5)] },
        ],
        validateOnly: false,
      });
      const refused = errorCode("INVALID_REQUEST");
      expect(entries.map((entry) => entry.errorCode)).toEqual([0, 0, 0, refused, refused, refused]);
      const found = async (components: [string, number, string | null][], strict = false) => {
        const filters = components.map(([entityType, matchType, match]) => ({
          entityType,
          matchType,
          match,
        }));
        const answer = await kafka.request("describeClientQuotas", { components: filters, strict });
        return answer.entries?.map(({ values }) => values[0]?.value);
      };
      expect(await found([])).toEqual([1_024, 2_048, 50]);
      expect(await found([["user", 0, "alice"]])).toEqual([1_024, 2_048]);
      expect(await found([["user", 0, "alice"]], true)).toEqual([1_024]);
      expect(await found([["user", 1, null]])).toEqual([50]);
      expect(await found([["client-id", 2, null]])).toEqual([2_048]);
      await kafka.request("alterClientQuotas", {
        entries: [
          { entity: [user("alice")], ops: [{ key: "producer_byte_rate", value: 0, remove: true }] },
        ],
        validateOnly: false,
      });
      expect(await found([["user", 0, "alice"]])).toEqual([2_048]);
    }));

  it("shows the users, without what their passwords are checked by", () =>
    withKafka(async (kafka, world, running) => {
      await createUsers(world, running, { names: ["alice", "bob"] });
      const all = await kafka.request("describeUserScramCredentials", { users: null });
      const credentialInfos = [{ mechanism: 1, iterations: 4_096 }];
      expect(all.results).toMatchObject([
        { user: "alice", errorCode: 0, credentialInfos },
        { user: "bob", errorCode: 0, credentialInfos },
      ]);
      const one = await kafka.request("describeUserScramCredentials", {
        users: [{ name: "carol" }],
      });
      expect(one.results).toMatchObject([
        { user: "carol", errorCode: errorCode("RESOURCE_NOT_FOUND"), credentialInfos: [] },
      ]);
    }));
});
