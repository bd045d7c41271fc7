// MirrorMaker 2 in its dedicated mode, with large batches and a task for each core.

import { writeFileSync } from "node:fs";
import { availableParallelism } from "node:os";
import { join } from "node:path";
import { ServerProcess } from "./server.js";

export function startMirrorMaker(options: {
  readonly classPath: string;
  readonly directory: string;
  readonly source: string;
  readonly target: string;
  readonly topic: string;
}): ServerProcess {
  const { classPath, directory, source, target, topic } = options;
  const internalTopics = ["checkpoints.topic", "heartbeats.topic", "offset-syncs.topic"];
  const storage = ["offset.storage", "status.storage", "config.storage"];
  const lines = [
    "clusters=a,b",
    `a.bootstrap.servers=${source}`,
    `b.bootstrap.servers=${target}`,
    "a->b.enabled=true",
    `a->b.topics=${topic}`,
    "replication.policy.class=org.apache.kafka.connect.mirror.IdentityReplicationPolicy",
    "replication.factor=1",
    ...[...internalTopics, ...storage].map((name) => `${name}.replication.factor=1`),
    "offset.storage.partitions=1",
    "status.storage.partitions=1",
    "emit.heartbeats.enabled=false",
    `tasks.max=${availableParallelism()}`,
    "b.producer.batch.size=524288",
    "b.producer.linger.ms=20",
    "a.consumer.max.poll.records=5000",
    "a.consumer.receive.buffer.bytes=-1",
  ];
  const config = join(directory, "mirror-maker.properties");
  writeFileSync(config, `${lines.join("\n")}\n`);
  const program = "org.apache.kafka.connect.mirror.MirrorMaker";
  return ServerProcess.spawn(["java", "-Xmx1G", "-cp", classPath, program, config], {
    logFile: join(directory, "mirror-maker.log"),
  });
}
