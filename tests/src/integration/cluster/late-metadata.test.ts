// A broker that learns of a new topic later than the others must not call that topic deleted.

import { Simulation } from "@millrace/simulation";
import { defineQueue } from "millrace";
import { expect, it } from "vitest";
import { cluster } from "../operating/operated-cluster.js";

/** Enough names for each broker to lead and to coordinate one of them. */
const NAMES = 8;

const created = (client, name, config = {}) => client.admin().createTopic(name, { config });
const calls = {
  async ready(client, name) {
    await client.queue(defineQueue(name, { limit: "10/s", retentionMs: "30d" })).ready();
  },
  async add(client, name) {
    const queue = client.queue(defineQueue(name));
    const { jobId } = await queue.add(1);
    expect(await queue.job(jobId)).toMatchObject({ state: "waiting" });
  },
  async delay(client, name) {
    await created(client, name);
    await client.producer().send({ topic: name, value: "v", delayMs: 1_000 });
  },
  async append(client, name) {
    await created(client, name, { "key.index": true });
    await client.key(name, "k").append({ value: "v" }, { expect: "none" });
  },
};

function withLateBroker(ms, play) {
  const simulation = new Simulation({ seed: 1, maxVirtualMs: 3_600_000 });
  return simulation.run(async () => {
    const world = await cluster(simulation, 3, {});
    simulation.network.setLink("b0", "b2", { minLatencyMs: ms, maxLatencyMs: ms });
    await play(world);
  });
}

// For a topic's name, a broker waits one second for the controller.
it.each([100, 1_300])("serves new topics beside a broker whose metadata is %i ms late", (ms) =>
  withLateBroker(ms, async ({ client }) => {
    const failures = [];
    for (const [kind, call] of Object.entries(calls)) {
      for (let at = 0; at < NAMES; at++) {
        const name = `${kind}-${at}`;
        await call(client, name).catch((error) => failures.push(`${name}: ${error.message}`));
      }
    }
    expect(failures).toEqual([]);
  }),
);

it("refuses only the delayed records of a deleted topic", () =>
  withLateBroker(1_300, async ({ client, simulation }) => {
    const producer = client.producer();
    const send = (topic, recordId) =>
      producer.send({ topic, recordId, value: "v", delayMs: 60_000 }).then(
        () => "stored",
        ({ code }) => code,
      );
    for (const topic of ["live", "gone"]) {
      await created(client, topic);
      expect(await send(topic, "first")).toBe("stored");
    }
    await client.admin().deleteTopic("gone");
    await simulation.sleep(5_000);
    const ids = Array.from({ length: NAMES }, (_, at) => `id-${at}`);
    const sendAll = (topic) => Promise.all(ids.map((id) => send(topic, id)));
    const [gone, live] = await Promise.all([sendAll("gone"), sendAll("live")]);
    expect(live).toEqual(ids.map(() => "stored"));
    expect(gone).toEqual(ids.map(() => "INVALID_RECORD"));
  }));
