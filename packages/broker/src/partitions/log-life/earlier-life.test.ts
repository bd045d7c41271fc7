import { blankEntry } from "@millrace/controller";
import { expect, it } from "vitest";
import { mayBeOfEarlierLife } from "./earlier-life.js";

it.each([
  { log: "an intact log", isSetAside: true },
  { log: "a log that is in sync", isr: [1], isSetAside: false },
  { log: "a quarantined log", damage: "a bad CRC", isSetAside: false },
  { log: "a deleted topic's quarantined log", damage: "a bad CRC", gone: ["id"], isSetAside: true },
])("$log of a mirror, if unconfirmed, is set aside: $isSetAside", (row) => {
  const { damage, gone = [], isr = [2], isSetAside } = row;
  const entries = new Map([["id", JSON.stringify(blankEntry)]]);
  const controller = {
    nodeId: 1,
    image: { configs: { get: () => entries } },
    removalHistory: { sinceStart: new Set(gone) },
  };
  const partition = { topicId: "id", isr, eligibleLeaderReplicas: [], replicasWithLog: [2] };
  expect(mayBeOfEarlierLife(controller, partition, { damage })).toBe(isSetAside);
});
