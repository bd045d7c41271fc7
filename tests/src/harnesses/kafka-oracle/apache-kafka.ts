// One Apache Kafka node on the loopback interface, from the jars of Maven Central.

import { type ChildProcess, execFileSync, spawn } from "node:child_process";
import { once } from "node:events";
import { existsSync, mkdirSync, mkdtempSync, renameSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { freePorts } from "../../support/process/ports.js";
import type { Server } from "./session.js";

/** The release whose message definitions `@millrace/kafka-protocol` follows. */
export const KAFKA_VERSION = "4.4.0";
/** Kafka logs through SLF4J; the binding is not among its dependencies. */
const LOG4J_VERSION = "2.26.1";
const START_TIMEOUT_MS = 180_000;
const jvm = [
  "-Xmx384M",
  "-XX:+UseSerialGC",
  "-XX:TieredStopAtLevel=1",
  "--enable-native-access=ALL-UNNAMED",
];

const caches = fileURLToPath(new URL("../../../../node_modules/.cache", import.meta.url));

const dependency = (group: string, artifact: string, version: string): string =>
  `<dependency><groupId>${group}</groupId><artifactId>${artifact}</artifactId><version>${version}</version></dependency>`;

/** Returns the class path. The first call fetches the jars. */
export function fetchJars(folder = "kafka-oracle", artifact = "kafka_2.13"): string {
  const cache = join(caches, folder, KAFKA_VERSION);
  if (!existsSync(join(cache, "lib"))) {
    console.log(`fetching Apache Kafka ${KAFKA_VERSION} from Maven Central`);
    mkdirSync(cache, { recursive: true });
    writeFileSync(
      join(cache, "pom.xml"),
      `<project xmlns="http://maven.apache.org/POM/4.0.0"><modelVersion>4.0.0</modelVersion>
<groupId>local</groupId><artifactId>kafka-oracle</artifactId><version>1</version><dependencies>
${dependency("org.apache.kafka", artifact, KAFKA_VERSION)}
${dependency("org.apache.logging.log4j", "log4j-slf4j-impl", LOG4J_VERSION)}
</dependencies></project>`,
    );
    run("mvn", ["-q", "-B", "dependency:copy-dependencies", "-DoutputDirectory=partial"], cache);
    renameSync(join(cache, "partial"), join(cache, "lib"));
  }
  return join(cache, "lib", "*");
}

function run(program: string, parameters: readonly string[], cwd: string): void {
  try {
    execFileSync(program, parameters, { cwd, encoding: "utf8", stdio: "pipe" });
  } catch (error) {
    const { code, message, stdout = "" } = error as Error & { code?: string; stdout?: string };
    throw new Error(
      code === "ENOENT"
        ? `${program} is missing: install Java 25 and Maven 3.10`
        : `${message}\n${stdout}`,
    );
  }
}

const log4j = `<Configuration><Appenders><Console name="out"><PatternLayout pattern="%p %m%n"/></Console></Appenders>
<Loggers><Root level="WARN"><AppenderRef ref="out"/></Root><Logger name="kafka.server.KafkaRaftServer" level="INFO"/></Loggers></Configuration>`;
const scramModule = "org.apache.kafka.common.security.scram.ScramLoginModule required;";

/** Resolves when the node serves requests. */
async function launch(classPath: string, cwd: string): Promise<ChildProcess> {
  const logging = "-Dlog4j2.configurationFile=log4j2.xml";
  const parameters = [...jvm, logging, "-cp", classPath, "kafka.Kafka", "server.properties"];
  const child = spawn("java", parameters, { cwd, stdio: ["ignore", "pipe", "inherit"] });
  const timer = setTimeout(() => child.kill("SIGKILL"), START_TIMEOUT_MS);
  let log = "";
  await new Promise<void>((resolve, reject) => {
    child.stdout.on("data", (bytes: Buffer) => {
      log = (log + bytes.toString()).slice(-10_000);
      if (log.includes("Kafka Server started")) {
        resolve();
      }
    });
    child.on("exit", () => reject(new Error(`Apache Kafka did not start:\n${log}`)));
  }).finally(() => clearTimeout(timer));
  return child;
}

async function end(child: ChildProcess, signal: NodeJS.Signals): Promise<void> {
  if (child.exitCode === null && child.signalCode === null) {
    child.kill(signal);
    await once(child, "exit");
  }
}

/** `config`: the broker keys that both brokers get. */
export async function startKafka(config: Readonly<Record<string, string>>): Promise<Server> {
  const classPath = fetchJars();
  const [port = 0, saslPort = 0, controllerPort] = await freePorts(3);
  const directory = mkdtempSync(join(tmpdir(), "kafka-oracle-"));
  const listeners = `PLAINTEXT://127.0.0.1:${port},SASL://127.0.0.1:${saslPort}`;
  const properties = {
    "process.roles": "broker,controller",
    "node.id": 0,
    "controller.quorum.voters": `0@127.0.0.1:${controllerPort}`,
    listeners: `${listeners},CONTROLLER://127.0.0.1:${controllerPort}`,
    "advertised.listeners": listeners,
    "listener.security.protocol.map":
      "CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT,SASL:SASL_PLAINTEXT",
    "controller.listener.names": "CONTROLLER",
    "sasl.enabled.mechanisms": "SCRAM-SHA-256,SCRAM-SHA-512",
    "listener.name.sasl.scram-sha-256.sasl.jaas.config": scramModule,
    "listener.name.sasl.scram-sha-512.sasl.jaas.config": scramModule,
    "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
    "allow.everyone.if.no.acl.found": true,
    "log.dirs": "data",
    "log.cleaner.dedupe.buffer.size": 4_194_304,
    "offsets.topic.replication.factor": 1,
    "offsets.topic.num.partitions": 1,
    "transaction.state.log.replication.factor": 1,
    "transaction.state.log.min.isr": 1,
    "transaction.state.log.num.partitions": 1,
    "share.coordinator.state.topic.replication.factor": 1,
    "share.coordinator.state.topic.min.isr": 1,
    "share.coordinator.state.topic.num.partitions": 1,
    "group.consumer.min.heartbeat.interval.ms": 1,
    ...config,
  };
  const lines = Object.entries(properties).map(([key, value]) => `${key}=${value}\n`);
  writeFileSync(join(directory, "server.properties"), lines.join(""));
  writeFileSync(join(directory, "log4j2.xml"), log4j);
  const format = ["format", "-t", "bWlsbHJhY2Utb3JhY2xlIQ", "-c", "server.properties"];
  run("java", [...jvm, "-cp", classPath, "kafka.tools.StorageTool", ...format], directory);
  let child = await launch(classPath, directory);
  return {
    port,
    saslPort,
    async restart() {
      await end(child, "SIGTERM");
      child = await launch(classPath, directory);
    },
    async stop() {
      await end(child, "SIGKILL");
      rmSync(directory, { recursive: true, force: true });
    },
  };
}
