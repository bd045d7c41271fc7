// The checks of a calm cluster, and of a mirror.

import { batchHeaders } from "@millrace/protocol";
import type { Site } from "../site.js";
import { demandSoon, difference } from "./guarantees.js";

/** Checks that every broker serves, and has every partition in sync. */
export async function checkHealth(site: Site): Promise<void> {
  for (const [index, { lastProblem, node }] of site.host.hosts.entries()) {
    const [stall] = node?.health().stalls ?? [`it is down. ${lastProblem}`];
    demandSoon("The cluster heals", !stall, `${site.machines[index]?.name}: ${stall}`);
  }
  for (const { name } of await site.admin.listTopics()) {
    for (const { isr, partition, replicas } of (await site.admin.describeTopic(name)).partitions) {
      const detail = `${name}-${partition} of ${site.name} has the in-sync replicas ${isr.join()}`;
      demandSoon("The cluster heals", isr.length === replicas.length, detail);
    }
  }
}

/** Compares the batches on the disks. Trimming and tiering let replicas begin at other offsets. */
export async function checkReplicas(site: Site, topic: string): Promise<void> {
  const { partitions } = await site.admin.describeTopic(topic);
  for (const { highWatermark, logEndOffset, partition } of partitions) {
    const lag = `${topic}-${partition} of ${site.name} is committed to ${highWatermark} of ${logEndOffset}`;
    demandSoon("The cluster heals", highWatermark === logEndOffset, lag);
    const batches = new Map<number, Uint8Array>();
    for (const log of site.host.logs(topic, partition, () => true)) {
      const headers = [...batchHeaders(log)];
      for (const [index, { header, position }] of headers.entries()) {
        const bytes = log.subarray(position, headers[index + 1]?.position);
        const isSame = Buffer.compare(bytes, batches.get(header.baseOffset) ?? bytes) === 0;
        const detail = `${topic}-${partition} of ${site.name} at offset ${header.baseOffset}`;
        demandSoon("Replicas never differ", isSame, detail);
        batches.set(header.baseOffset, bytes);
      }
    }
  }
}

/**
 * Compares a topic without writers with its copy.
 * @param trimmedTo The offset of an operator's trim of partition 0. If it missed an immediate
 *   promotion, the new source still has the records, and its copy rightly lacks them.
 */
export async function checkCopy(
  source: Site,
  copy: Site,
  topic: string,
  trimmedTo = 0,
): Promise<void> {
  const [copied, original] = [await copy.read(topic), await source.read(topic)];
  const isTrimmed = (line: string): boolean => isBefore(line, trimmedTo);
  const expected = copied.some(isTrimmed) ? original : original.filter((it) => !isTrimmed(it));
  const found = difference(copied, expected);
  demandSoon("A mirror equals its source", found === "", `${topic} of ${copy.name}: ${found}`);
}

/** Whether the line is that of a record of partition 0 before the offset. */
export const isBefore = (line: string, offset: number): boolean =>
  Number(/^0@(\d+)/.exec(line)?.[1]) < offset;
