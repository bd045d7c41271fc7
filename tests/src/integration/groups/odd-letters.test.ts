// Every writer of a dead-letter topic chooses its letters' headers. No letter blocks the others or the broker.

import { countCauses, listLetters, settleLetters } from "@millrace/client-consumer";
import { deadLetterHeaders } from "millrace";
import { Client } from "millrace/internal";
import { expect, it } from "vitest";
import { simulated } from "../sdk/sdk-world.js";

const DEAD = "jobs-dead";

async function bury({ client }, stories) {
  const admin = client.admin();
  for (const topic of ["jobs", DEAD]) {
    await admin.createTopic(topic, { partitions: 1 });
  }
  const letterOf = (story) => {
    const all = { topic: "jobs", partition: 0, offset: 0, recordTimestamp: 1, ...story };
    const headers = Object.entries(all).map(([name, it]) => ({
      key: deadLetterHeaders[name],
      value: String(it),
    }));
    return { topic: DEAD, value: "v", headers };
  };
  await client.producer().send(stories.map(letterOf));
  return { client: Client.clusterOf(client), topic: DEAD };
}

/** Resolves to the result, and to the CPU time of the work in milliseconds. */
async function timed(work) {
  const before = process.cpuUsage();
  const result = await work();
  return [result, process.cpuUsage(before).user / 1_000];
}

it("counts, selects and settles letters whose long texts are cut within a character", () =>
  simulated(async (scene) => {
    const long = `x${"😀".repeat(1_500)}`;
    const source = await bury(scene, [{ message: long }, { topic: long }, { group: long }]);
    const { causes } = await countCauses(source);
    expect(causes).toHaveLength(3);
    const { kind } = causes.find(({ cause }) => cause !== "unknown");
    expect((await listLetters(source, { filter: { kind } })).letters).toHaveLength(1);
    const { outcomes } = await settleLetters(source, { action: "replay", isForAll: true });
    expect(outcomes.filter(({ error }) => error)).toHaveLength(1);
  }));

it("selects by cause in little time, although a cause is one long word", () =>
  simulated(async (scene) => {
    const source = await bury(scene, [{ message: "z".repeat(60_000) }]);
    const [{ letters }, ms] = await timed(() => listLetters(source, { filter: { cause: "#" } }));
    expect([letters.length, ms < 1_000]).toEqual([0, true]);
  }));

it.each([
  ["one group", () => ({ group: "g" })],
  ["many groups", (at) => ({ group: `g${at}` })],
])(
  "takes no longer for the letters of %s about one record than for others",
  (name, storyOf) =>
    simulated(async (scene) => {
      const length = name === "one group" ? 5_000 : 600;
      const source = await bury(
        scene,
        Array.from({ length }, (_, at) => storyOf(at)),
      );
      const [{ count }, ms] = await timed(() =>
        settleLetters(source, { action: "replay", isForAll: true }),
      );
      expect([count, (await listLetters(source)).letters]).toEqual([1, []]);
      expect(ms).toBeLessThan(2_500);
    }),
  120_000,
);
