// node bench/dist/groups.js [--seconds 20] [--json]
//
// What many consumer groups cost their coordinator while nothing changes: CPU and memory for each member, with ten members in each
// group. The members are heartbeats without consumers, so that one process holds them all. Linux.

import { randomUUID } from "node:crypto";
import { setMaxListeners } from "node:events";
import { setTimeout as sleep } from "node:timers/promises";
import { parseArgs } from "node:util";
import { ClusterClient } from "@millrace/client-core";
import { silentLogger } from "@millrace/runtime";
import { createNodeRuntime } from "@millrace/runtime/node";
import { ScratchBroker } from "./scratch-broker.js";

const MEMBERS_PER_GROUP = 10;
const GROUPS = [10, 100, 1_000];
const GROUPS_PER_CLIENT = 10;
const WAIT_MS = 10_000;
const topic = "orders";

const { values } = parseArgs({
  options: {
    seconds: { type: "string", default: "20" },
    json: { type: "boolean", default: false },
  },
});

/** Heartbeats of one member until the signal aborts. `joined` is called once. */
async function live(
  client: ClusterClient,
  groupId: string,
  { joined, signal }: { readonly joined: () => void; readonly signal: AbortSignal },
): Promise<void> {
  const memberId = randomUUID();
  const settings = {
    topics: [topic],
    pattern: null,
    instanceId: null,
    assignor: null,
    sessionTimeoutMs: 0,
    rebalanceTimeoutMs: 0,
  };
  let memberEpoch = 0;
  let partitions: { topicId: string; partitions: number[] }[] = [];
  while (!signal.aborted) {
    const request = {
      groupId,
      memberId,
      memberEpoch,
      partitions,
      maxWaitMs: memberEpoch === 0 ? 0 : WAIT_MS,
      settings: memberEpoch === 0 ? settings : null,
    };
    const options = { timeoutMs: 60_000, signal };
    const { body } = await client.request("any", "consumerGroupHeartbeat", request, options);
    if (memberEpoch === 0) {
      joined();
    }
    memberEpoch = body.memberEpoch;
    partitions = body.partitions.map((each) => ({
      topicId: each.topicId,
      partitions: [...each.partitions],
    }));
  }
}

interface Row {
  readonly groups: number;
  readonly members: number;
  /** Until all had joined. */
  readonly joinSeconds: number;
  /** Of the broker, for each member and second. */
  readonly cpuMicroseconds: number;
  /** Of the broker, beyond what it took without groups. */
  readonly kilobytesPerMember: number;
}

async function measure(groups: number): Promise<Row> {
  await using broker = await ScratchBroker.start();
  const runtime = createNodeRuntime({ logger: silentLogger });
  const over = new AbortController();
  setMaxListeners(0, over.signal);
  const clients = Array.from(
    { length: Math.ceil(groups / GROUPS_PER_CLIENT) },
    () => new ClusterClient({ runtime, bootstrap: broker.url }),
  );
  const [first] = clients as [ClusterClient, ...ClusterClient[]];
  const topics = [{ name: topic, partitions: MEMBERS_PER_GROUP, replicationFactor: 1, config: {} }];
  await first.request("any", "createTopics", { topics, validateOnly: false, timeoutMs: 30_000 });
  await first.request("any", "findCoordinator", { groupIds: ["any"] });
  await sleep(2_000);
  const before = broker.figures();
  const startedAtMs = performance.now();
  const members = groups * MEMBERS_PER_GROUP;
  let joinedCount = 0;
  let stop = (_: unknown): void => undefined;
  await new Promise<void>((resolve, reject) => {
    stop = reject;
    const joined = (): void => {
      joinedCount++;
      if (joinedCount === members) {
        resolve();
      }
    };
    for (let number = 0; number < members; number++) {
      const group = Math.floor(number / MEMBERS_PER_GROUP);
      const client = clients[Math.floor(group / GROUPS_PER_CLIENT)] ?? first;
      live(client, `group-${group}`, { joined, signal: over.signal }).catch((error: unknown) => {
        if (!over.signal.aborted) {
          stop(error);
        }
      });
    }
  });
  const joinSeconds = (performance.now() - startedAtMs) / 1_000;
  // The partitions go round first.
  await sleep(10_000);
  const settled = broker.figures();
  await sleep(Number(values.seconds) * 1_000);
  const after = broker.figures();
  over.abort();
  await Promise.all(clients.map((client) => client.close()));
  const cpuSeconds = after.cpuSeconds - settled.cpuSeconds;
  const megabytes = after.residentMegabytes - before.residentMegabytes;
  return {
    groups,
    members,
    joinSeconds,
    cpuMicroseconds: (cpuSeconds * 1e6) / members / Number(values.seconds),
    kilobytesPerMember: (megabytes * 1_000) / members,
  };
}

const rows: Row[] = [];
for (const groups of GROUPS) {
  rows.push(await measure(groups));
}
if (values.json) {
  console.log(JSON.stringify(rows));
} else {
  console.table(rows);
}
