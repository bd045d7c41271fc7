// Apache Kafka, KRaft nodes that are broker and controller, from the jars of Maven Central, with the options of the JVM that
// Kafka's own start scripts use. What differs from the defaults is what so few nodes need, and quick group joins.

import { spawnSync } from "node:child_process";
import { randomBytes } from "node:crypto";
import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { kafkaClassPath } from "../fetch.js";
import {
  freePort,
  type RunningServer,
  ServerProcess,
  type ServerRequest,
  whenAllUp,
} from "./server.js";

/** bin/kafka-run-class.sh and bin/kafka-server-start.sh. */
const jvm = [
  "-Xmx1G",
  "-Xms1G",
  "-server",
  "-XX:+UseG1GC",
  "-XX:MaxGCPauseMillis=20",
  "-XX:InitiatingHeapOccupancyPercent=35",
  "-XX:+ExplicitGCInvokesConcurrent",
  "-Djava.awt.headless=true",
] as const;
const FORMAT_TIMEOUT_MS = 60_000;

const log4j = `<Configuration status="WARN"><Appenders><Console name="out"><PatternLayout pattern="[%d] %p %m (%c)%n"/></Console></Appenders>
<Loggers><Root level="WARN"><AppenderRef ref="out"/></Root><Logger name="kafka.server.KafkaRaftServer" level="INFO"/><Logger name="org.apache.kafka.server" level="WARN"/></Loggers></Configuration>
`;

interface Ports {
  readonly clients: number;
  readonly controllers: number;
}

function properties(directory: string, nodes: readonly Ports[], index: number): string[] {
  const { clients = 0, controllers = 0 } = nodes[index] ?? {};
  const voters = nodes.map((node, id) => `${id + 1}@127.0.0.1:${node.controllers}`);
  const replicas = Math.min(3, nodes.length);
  return [
    "process.roles=broker,controller",
    `node.id=${index + 1}`,
    `controller.quorum.voters=${voters.join(",")}`,
    `listeners=PLAINTEXT://127.0.0.1:${clients},CONTROLLER://127.0.0.1:${controllers}`,
    `advertised.listeners=PLAINTEXT://127.0.0.1:${clients}`,
    "listener.security.protocol.map=CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT",
    "controller.listener.names=CONTROLLER",
    `log.dirs=${join(directory, "data")}`,
    `offsets.topic.replication.factor=${replicas}`,
    "offsets.topic.num.partitions=1",
    `transaction.state.log.replication.factor=${replicas}`,
    "transaction.state.log.min.isr=1",
    `share.coordinator.state.topic.replication.factor=${replicas}`,
    `min.insync.replicas=${replicas > 2 ? 2 : 1}`,
    "group.initial.rebalance.delay.ms=0",
    "log.segment.delete.delay.ms=0",
    "log.retention.check.interval.ms=2000",
  ];
}

/** Spawned, not ready: it waits for the others. */
function spawnNode(
  { clusterId, directory, logFile }: { clusterId: string; directory: string; logFile: string },
  lines: readonly string[],
): ServerProcess {
  const classPath = kafkaClassPath();
  const config = join(directory, "server.properties");
  const logging = join(directory, "log4j2.xml");
  mkdirSync(directory, { recursive: true });
  writeFileSync(config, [...lines, ""].join("\n"));
  writeFileSync(logging, log4j);
  const formatted = spawnSync(
    "java",
    ["-cp", classPath, "kafka.tools.StorageTool", "format", "-t", clusterId, "-c", config],
    { encoding: "utf8", timeout: FORMAT_TIMEOUT_MS },
  );
  if (formatted.status !== 0) {
    throw new Error(`kafka.tools.StorageTool failed: ${formatted.stderr}${formatted.stdout}`);
  }
  const logs = `-Dlog4j2.configurationFile=${logging}`;
  return ServerProcess.spawn(["java", ...jvm, logs, "-cp", classPath, "kafka.Kafka", config], {
    logFile,
  });
}

export async function startKafka(request: ServerRequest): Promise<RunningServer> {
  const { brokers = 1, directory, durability, logFile } = request;
  const nodes: Ports[] = [];
  while (nodes.length < brokers) {
    nodes.push({ clients: await freePort(), controllers: await freePort() });
  }
  const strict = durability === "strict" ? ["log.flush.interval.messages=1"] : [];
  // Kafka's tool would take an id that begins with a dash for an option.
  const clusterId = randomBytes(16).toString("base64url").replace(/^-/, "A");
  const servers = nodes.map((_, index) => {
    const own = join(directory, `broker-${index}`);
    const place = { clusterId, directory: own, logFile: index === 0 ? logFile : `${own}.log` };
    return spawnNode(place, [...properties(own, nodes, index), ...strict]);
  });
  const stop = await whenAllUp(servers, (server) => server.logged(/Kafka Server started/));
  return {
    address: `127.0.0.1:${nodes[0]?.clients}`,
    pids: servers.map(({ pid }) => pid),
    topicConfig: {},
    stop,
  };
}
