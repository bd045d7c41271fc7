// The rows of Flink, Spark and Debezium. Each engine runs on this machine, in one JVM.

import { delimiter, join } from "node:path";
import { KAFKA_VERSION } from "../../kafka-oracle/apache-kafka.js";
import { java, programs, run } from "../install.js";
import type { ToolCheck } from "../tools.js";
import { captureChanges, DEBEZIUM_VERSION } from "./debezium.js";
import { runThroughKill } from "./pipeline.js";

/** The newest release that Flink's connector for Kafka supports. */
const FLINK_VERSION = "2.2.1";
const SPARK_VERSION = "4.3.0";
const THROUGH_KILL = "each record once across a `kill -9` of the broker";

const flink = [
  `org.apache.flink:flink-clients:${FLINK_VERSION}`,
  `org.apache.flink:flink-connector-base:${FLINK_VERSION}`,
  "org.apache.flink:flink-connector-kafka:5.0.0-2.2",
];
const spark = [
  `org.apache.spark:spark-sql_2.13:${SPARK_VERSION}`,
  `org.apache.spark:spark-sql-kafka-0-10_2.13:${SPARK_VERSION}`,
];
const jvm = [
  "-Xmx1G",
  "-XX:+UseSerialGC",
  "-XX:TieredStopAtLevel=1",
  ...["java.lang", "java.nio", "java.util", "sun.nio.ch"].map(
    (name) => `--add-opens=java.base/${name}=ALL-UNNAMED`,
  ),
];

/** The program is compiled first, because the engines load its classes from the class path. */
async function copy(artifacts: readonly string[], main: string, ...rest: string[]): Promise<void> {
  const jars = (await java(...artifacts)).at(-1) ?? "";
  await runThroughKill({
    output: "output",
    async prepare({ broker, client, folder }) {
      await client.admin().createTopic("input", { partitions: 3 });
      await client.admin().createTopic("output", { partitions: 3 });
      await run(["javac", "-proc:none", "-cp", jars, "-d", folder, join(programs, `${main}.java`)]);
      const options = [...jvm, `-Djava.io.tmpdir=${folder}`, "-cp", folder + delimiter + jars];
      return ["env", "SPARK_LOCAL_IP=127.0.0.1", "java", ...options, main, broker, ...rest];
    },
    feed: (numbers, client) =>
      client
        .producer()
        .send(numbers.map(String).map((value) => ({ topic: "input", key: value, value }))),
    numberOf: (record) => Number(record.text()),
  });
}

export const engineChecks: readonly ToolCheck[] = [
  {
    name: "flink",
    version: FLINK_VERSION,
    about: `the exactly-once sink with \`INCREMENTING\` and \`POOLING\`: ${THROUGH_KILL} and a failed task`,
    async run() {
      await copy(flink, "FlinkCopy", "INCREMENTING");
      await copy(flink, "FlinkCopy", "POOLING");
    },
  },
  {
    name: "spark",
    version: SPARK_VERSION,
    about: `Structured Streaming with record ids: ${THROUGH_KILL}`,
    run: () => copy(spark, "SparkCopy"),
  },
  {
    name: "debezium",
    version: DEBEZIUM_VERSION,
    about: `PostgreSQL, in Kafka Connect ${KAFKA_VERSION}: ${THROUGH_KILL}`,
    run: captureChanges,
  },
];
