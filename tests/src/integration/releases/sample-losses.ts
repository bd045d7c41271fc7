// The reports of lost records in the samples of a cluster, and a follower's copy of those records.

import type { Millrace } from "millrace";
import { ADMIN, type SampleCluster } from "./sample-cluster.js";

const TOPIC = "shortened";

/** Elects a replica that lacks a record, which the former leader then sets aside. */
export async function writeLosses(cluster: SampleCluster, client: Millrace): Promise<void> {
  const { clock } = cluster.clientRuntime;
  const admin = client.admin();
  const producer = client.producer({ idempotent: false });
  await admin.createTopic(TOPIC, { replicationFactor: 2, config: { "min.insync.replicas": "1" } });
  await producer.send({ topic: TOPIC, value: "kept" });
  const [leader = 0, follower = 0] =
    (await admin.describeTopic(TOPIC)).partitions[0]?.replicas ?? [];
  const startFollower = cluster.killBroker(follower);
  await producer.send({ topic: TOPIC, value: "lost" });
  await clock.sleep(10_000);
  const startLeader = cluster.killBroker(leader);
  await startFollower();
  await clock.sleep(30_000);
  await admin.electLeaders("unclean");
  await startLeader();
  await clock.sleep(30_000);
}

export async function lossFacts(cluster: SampleCluster): Promise<string[]> {
  const core = cluster.protocolClient(ADMIN);
  const { body } = await core.request("any", "listLosses", { timeoutMs: 5_000 });
  await core.close();
  return body.losses
    .map(
      ({ file, firstOffset, kind, lastOffset, topic }) =>
        `${kind} in ${topic}, offsets ${firstOffset} to ${lastOffset}, copy ${file}`,
    )
    .sort();
}
