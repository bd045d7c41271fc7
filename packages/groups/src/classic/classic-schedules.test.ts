// Clients that come, go, stand still and lose their connections, in any order, while the log refuses some writes and the coordinator
// moves: afterwards all that are left are in one generation, and each has what its leader assigned.

import { MillraceError } from "@millrace/protocol";
import * as fc from "fast-check";
import { expect, it } from "vitest";
import type { ClassicJoined, ClassicSynced } from "../classic-requests.js";
import { ClassicClient } from "../test-support/classic-client.js";
import { brokerWith, type ModelBroker, type Outcome } from "../test-support/model-broker.js";

const config = { initialRebalanceDelayMs: 100 };

/** Does what Kafka's clients do: one request at a time, and each error says what comes next. */
class Client extends ClassicClient {
  isMember = false;
  #joining: Outcome<ClassicJoined> | undefined;
  #syncing: Outcome<ClassicSynced> | undefined;

  async step(): Promise<void> {
    if (this.#joining !== undefined) {
      const { answer, error } = this.#joining;
      if (answer !== undefined) {
        this.joined({ answer });
        this.#joining = undefined;
        this.#syncing = await this.sync();
      } else if (error !== undefined) {
        this.#begin(error);
      }
    } else if (this.#syncing !== undefined) {
      const { answer, error } = this.#syncing;
      if (answer !== undefined) {
        this.synced({ answer });
        this.#syncing = undefined;
        this.isMember = true;
      } else if (error !== undefined) {
        this.#begin(error);
      }
    } else if (this.isMember) {
      const error = await this.beat();
      if (error !== "NONE") {
        this.#begin(error);
      }
    } else {
      this.#joining = await this.join();
    }
  }

  /** Its requests went to a connection or a coordinator that is gone. */
  reconnect(broker: ModelBroker): void {
    this.connection.close();
    this.broker = broker;
    this.connection = broker.connect();
    this.#begin("NETWORK_EXCEPTION");
  }

  #begin(error: string): void {
    this.#joining = undefined;
    this.#syncing = undefined;
    this.isMember = false;
    if (error === "UNKNOWN_MEMBER_ID") {
      this.memberId = "";
    }
  }
}

type Deed = "step" | "reconnect" | "replace" | "leave" | "wait" | "doze" | "full" | "failover";
const deeds: readonly Deed[] = [
  "reconnect",
  "replace",
  "leave",
  "wait",
  "doze",
  "full",
  "failover",
];

async function calm(clients: readonly Client[], broker: () => ModelBroker): Promise<boolean> {
  for (let round = 0; round < 400; round++) {
    for (const client of clients) {
      await client.step();
    }
    await broker().advance(500);
    const generations = new Set(clients.map(({ generationId }) => generationId));
    const { answer } = await broker().settle(broker().groups.describe("g"));
    const isComplete = answer?.state === "stable" && answer.members.length === clients.length;
    if (isComplete && clients.every(({ isMember }) => isMember) && generations.size === 1) {
      return true;
    }
  }
  return false;
}

it("finds together again after any schedule", async () => {
  const deed = fc.oneof(
    { weight: 12, arbitrary: fc.constant<Deed>("step") },
    ...deeds.map((each) => fc.constant(each)),
  );
  const schedule = fc.array(fc.tuple(deed, fc.nat(3)), { minLength: 10, maxLength: 60 });
  await fc.assert(
    fc.property(schedule, async (steps) => {
      let broker = await brokerWith({ a: 4 }, { config });
      const clients = Array.from({ length: 4 }, () => new Client(broker));
      for (const [what, index] of steps) {
        const client = clients[index] as Client;
        if (what === "step") {
          await client.step();
          await broker.advance(50);
        } else if (what === "reconnect") {
          client.reconnect(broker);
        } else if (what === "replace") {
          client.connection.close();
          clients[index] = new Client(broker);
        } else if (what === "leave") {
          await client.leave();
        } else if (what === "full") {
          broker.log.refusal =
            broker.log.refusal === undefined ? new MillraceError("STORAGE_FULL") : undefined;
        } else if (what === "failover") {
          const { log, runtime } = broker;
          log.refusal = undefined;
          broker = await brokerWith({ a: 4 }, { config, log, runtime });
          for (const each of clients) {
            each.reconnect(broker);
          }
        } else {
          await broker.advance(what === "wait" ? 3_000 : 15_000);
        }
      }
      broker.log.refusal = undefined;
      expect(await calm(clients, () => broker)).toBe(true);
      expect(clients.map(({ assignment }) => assignment)).toEqual(
        clients.map(({ memberId }) => `for ${memberId}`),
      );
    }),
    { numRuns: 60 },
  );
}, 60_000);
