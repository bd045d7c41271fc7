// Three brokers of Millrace or of Apache Kafka, each on a machine of its own.

import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import type { Millrace } from "millrace";
import type { BrokerHost } from "../../support/process/cluster-processes.js";
import { type Command, run } from "../kafka-matrix/install.js";
import type { Machine } from "../rig/network.js";
import { Rig } from "../rig/rig.js";
import type { Progress } from "../sim/liveness/progress.js";
import { PARTITIONS, type Stop, startSdkUsers } from "./users.js";

export interface Site {
  readonly directory: string;
  readonly places: readonly BrokerHost[];
  readonly progress: Progress;
}

export interface RunningCluster {
  /** Each broker as `HOST:PORT`, for Kafka's clients. */
  readonly servers: string[];
  /** Returns the ports on which the machine's broker listens. */
  portsOf(machine: Machine): readonly number[];
  controller(): Promise<Machine>;
  /** Stops the machine's broker in order, and starts it again. */
  restart(machine: Machine, whileDown?: () => Promise<void>): Promise<void>;
  readonly stop: Stop;
}

export async function startMillrace({
  directory,
  places,
  progress,
}: Site): Promise<RunningCluster & { readonly client: Millrace }> {
  const options = { brokers: places.length, directory, places, logDirectory: directory };
  const rig = await Rig.start(options);
  const { client, cluster } = rig;
  await rig.untilAllVote();
  const users = await startSdkUsers(rig, progress);
  return {
    client,
    servers: cluster.urls.map((url) => new URL(url).host),
    portsOf: (machine) => [Number(new URL(cluster.urls[machine - 1] ?? "").port)],
    controller: async () =>
      1 + cluster.indexOf((await client.admin().describeCluster()).controllerId),
    async restart(machine, whileDown) {
      await cluster.broker(machine - 1).kill("SIGTERM");
      await whileDown?.();
      await cluster.start(machine - 1);
    },
    async stop() {
      void users.stop();
      await rig[Symbol.asyncDispose]();
    },
  };
}

const [KAFKA_PORT, KAFKA_CONTROLLER_PORT] = [9092, 9093];

/** Kafka syncs before it acknowledges, as Millrace does. All its timeouts are the defaults. */
function kafkaProperties(places: readonly BrokerHost[], index: number): string {
  const voters = places.map(({ address }, at) => `${at + 1}@${address}:${KAFKA_CONTROLLER_PORT}`);
  const address = places[index]?.address;
  const properties = {
    "process.roles": "broker,controller",
    "node.id": index + 1,
    "controller.quorum.voters": voters.join(),
    "controller.listener.names": "CONTROLLER",
    listeners: `PLAINTEXT://${address}:${KAFKA_PORT},CONTROLLER://${address}:${KAFKA_CONTROLLER_PORT}`,
    "log.dirs": "data",
    "log.flush.interval.messages": 1,
    "log.cleaner.dedupe.buffer.size": 4_194_304,
    "num.partitions": PARTITIONS,
    "default.replication.factor": 3,
    "min.insync.replicas": 2,
    "offsets.topic.num.partitions": PARTITIONS,
  };
  return Object.entries(properties)
    .map(([key, value]) => `${key}=${value}\n`)
    .join("");
}

/** @param java the command that has Kafka's broker on its class path */
export async function startKafka(
  java: Command,
  { directory, places }: Site,
): Promise<RunningCluster> {
  const folderOf = (index: number): string => join(directory, `kafka-${index + 1}`);
  const children = await Promise.all(
    places.map(async (place, index) => {
      const cwd = folderOf(index);
      mkdirSync(cwd);
      writeFileSync(join(cwd, "server.properties"), kafkaProperties(places, index));
      const format = ["format", "-t", "bWlsbHJhY2UtcGF1c2VzIQ", "-c", "server.properties"];
      await run([...java, "kafka.tools.StorageTool", ...format], { cwd });
      const [program = "", ...rest] = [
        ...place.through,
        ...java,
        "kafka.Kafka",
        "server.properties",
      ];
      const env = { ...process.env, ...place.environment?.() };
      return spawn(program, rest, { cwd, env, stdio: "ignore" });
    }),
  );
  return {
    servers: places.map(({ address }) => `${address}:${KAFKA_PORT}`),
    portsOf: () => [KAFKA_PORT, KAFKA_CONTROLLER_PORT],
    controller() {
      const path = join(folderOf(0), "data", "__cluster_metadata-0", "quorum-state");
      const { leaderId } = JSON.parse(readFileSync(path, "utf8")) as { leaderId: number };
      return Promise.resolve(leaderId);
    },
    restart: () => Promise.reject(new Error("this harness does not restart Apache Kafka")),
    async stop() {
      const running = children.filter(({ exitCode }) => exitCode === null);
      const killed = running.filter((child) => child.kill("SIGKILL"));
      await Promise.all(killed.map((child) => once(child, "exit")));
    },
  };
}
