// npm run verify -- kafka-clients: runs old and new releases of Kafka's clients against Millrace, and prints
// the results that docs/reference/kafka.md lists.

import { commandOptions, refuse } from "../../support/command/options.js";
import { type Client, clients } from "./clients.js";
import { engineChecks } from "./engines/checks.js";
import { toolChecks } from "./tools.js";
import { allCodecs, runTrial } from "./trial.js";

const { only, jobs } = commandOptions(
  "kafka-clients",
  "Installs Kafka's clients and tools from their registries, and runs each against a broker on this machine.\nIt needs Java 25, Maven 3.10, Python 3.15 and 3.11, Go 1.27 and PostgreSQL.",
  {
    only: { kind: "list", help: "names or NAME@VERSION, such as java@3.4.1,sarama,mirror-maker" },
    jobs: { kind: "count", default: 2, help: "clients at a time" },
  },
);

process.env["KAFKAJS_NO_PARTITIONER_WARNING"] = "1";

interface Check {
  readonly names: readonly string[];
  /** The cells of its row, before the result. */
  readonly cells: readonly string[];
  run(): Promise<void>;
}

const checkOf = (client: Client): Check => ({
  names: [client.name, `${client.name}@${client.version}`],
  cells: [
    client.name,
    client.version,
    [
      client.needsPlain === true ? "PLAIN inside TLS" : "SCRAM-SHA-256",
      (client.codecs ?? allCodecs).length === allCodecs.length
        ? "all codecs"
        : client.codecs?.at(-1),
      client.readsUncommitted === true ? "read_uncommitted" : "read_committed",
    ].join(", "),
  ],
  run: () => runTrial(client),
});

const all: readonly Check[] = [
  ...clients.map(checkOf),
  ...[...toolChecks, ...engineChecks].map(({ name, version, about, run }) => ({
    names: [name],
    cells: [name, version, about],
    run,
  })),
];
const unknown = only?.find((name) => !all.some(({ names }) => names.includes(name)));
if (unknown !== undefined) {
  refuse(`--only: there is no client ${unknown}`);
}
const checks = all.filter(({ names }) => only?.some((name) => names.includes(name)) ?? true);
const failed = new Set<Check>();
const queue = checks.values();
await Promise.all(
  Array.from({ length: jobs }, async () => {
    for (const check of queue) {
      const problem = await check.run().catch((error: unknown) => {
        failed.add(check);
        return String(error);
      });
      console.error(`${check.names.at(-1)}: ${problem ?? "passed"}`);
    }
  }),
);
console.log("| client | version | with | result |\n| --- | --- | --- | --- |");
for (const check of checks) {
  console.log(`| ${check.cells.join(" | ")} | ${failed.has(check) ? "FAILED" : "passed"} |`);
}
console.log(`\n${checks.length - failed.size} of ${checks.length} passed`);
process.exitCode = failed.size === 0 ? 0 : 1;
