// A producer sends as much as the cluster takes, beside a busy loop. No broker may be called unfit.

import { spawn } from "node:child_process";
import { randomBytes } from "node:crypto";
import type { Millrace } from "millrace";
import type { Site } from "../pauses/clusters.js";
import { seconds, untilAllWorks, withScene } from "./scene.js";

const SENDERS = 2_000;
/** Segments roll and are deleted all the time, which are the slowest operations of a sound disk. */
const config = { "segment.bytes": String(16 * 2 ** 20), "retention.bytes": String(32 * 2 ** 20) };

/** Returns the term of the controller, and the leader epoch of each partition. */
async function epochsOf(client: Millrace): Promise<string> {
  const { term } = await client.admin().quorum.describe();
  const ends = await client.admin().listOffsets("load", "latest");
  return [term, ...ends.map(({ leaderEpoch }) => leaderEpoch)].join();
}

export const saturate = (site: Site, minutes: number): Promise<string> =>
  withScene(site, async ({ client }) => {
    await client.admin().createTopic("load", { partitions: 12, replicationFactor: 3, config });
    await untilAllWorks(site, client);
    const before = await epochsOf(client);
    const producer = client.producer();
    const value = randomBytes(200);
    const endMs = performance.now() + minutes * 60_000;
    let count = 0;
    const send = async (): Promise<void> => {
      while (performance.now() < endMs) {
        await producer.send({ topic: "load", key: String(count++), value });
      }
    };
    site.progress.begin();
    const busyLoop = spawn(process.execPath, ["-e", "for (;;);"], { stdio: "ignore" });
    await Promise.all(Array.from({ length: SENDERS }, send)).finally(() => busyLoop.kill());
    const after = await epochsOf(client);
    if (after !== before) {
      throw new Error(`leaders have moved: the epochs were ${before}, and are ${after}`);
    }
    const pause = seconds(site.progress.longestPause().pauseMs);
    return `no leader moved during ${count} records, and the longest pause was ${pause}`;
  });
