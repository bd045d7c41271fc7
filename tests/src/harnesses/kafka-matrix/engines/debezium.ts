// Debezium in Kafka Connect copies the rows of a PostgreSQL table, exactly once.

import { ok } from "node:assert";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { freePorts } from "../../../support/process/ports.js";
import { KAFKA_VERSION } from "../../kafka-oracle/apache-kafka.js";
import { startPostgres } from "../../outbox/postgres.js";
import { java } from "../install.js";
import { runThroughKill } from "./pipeline.js";

export const DEBEZIUM_VERSION = "3.8.0.Final";

const workerSettings = (broker: string, rest: string): string[] => [
  `bootstrap.servers=${broker}`,
  `listeners=${rest}`,
  "group.id=connect",
  "exactly.once.source.support=enabled",
  "plugin.discovery=service_load",
  "key.converter=org.apache.kafka.connect.json.JsonConverter",
  "value.converter=org.apache.kafka.connect.json.JsonConverter",
  ...["config", "offset", "status"].flatMap((name) => [
    `${name}.storage.topic=connect-${name}`,
    `${name}.storage.replication.factor=-1`,
  ]),
];

const connectorSettings = (port: number): Record<string, string> => ({
  "connector.class": "io.debezium.connector.postgresql.PostgresConnector",
  "plugin.name": "pgoutput",
  "database.hostname": "127.0.0.1",
  "database.port": String(port),
  "database.user": "postgres",
  "database.dbname": "postgres",
  "topic.prefix": "shop",
  "exactly.once.support": "required",
  "topic.creation.default.partitions": "3",
  "topic.creation.default.replication.factor": "-1",
});

export async function captureChanges(): Promise<void> {
  const connect = await java(
    `org.apache.kafka:connect-runtime:${KAFKA_VERSION}`,
    `io.debezium:debezium-connector-postgres:${DEBEZIUM_VERSION}`,
  );
  const [replicationPort = 0, restPort] = await freePorts(2);
  const rest = `http://127.0.0.1:${restPort}`;
  using postgres = startPostgres({ replicationPort });
  postgres.query("create table orders (id integer primary key)");
  await runThroughKill({
    output: "shop.public.orders",
    prepare({ broker, folder }) {
      const file = join(folder, "worker.properties");
      writeFileSync(file, workerSettings(broker, rest).join("\n"));
      return Promise.resolve([...connect, "org.apache.kafka.connect.cli.ConnectDistributed", file]);
    },
    async configure() {
      const response = await fetch(`${rest}/connectors/shop/config`, {
        method: "PUT",
        headers: { "content-type": "application/json" },
        body: JSON.stringify(connectorSettings(replicationPort)),
      });
      ok(response.ok, await response.text());
    },
    feed: (numbers) => postgres.query(`insert into orders values (${numbers.join("), (")})`),
    numberOf: (record) => (record.json() as Change).payload.after.id,
  });
}

interface Change {
  readonly payload: { readonly after: { readonly id: number } };
}
