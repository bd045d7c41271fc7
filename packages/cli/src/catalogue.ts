// Every command by its path, with the line that lists it, and how to load it. A command line loads
// the one command it names: `topics list` does not wait for a server, a histogram or a log reader
// to be read from disk.

import type { CatalogueEntry } from "./catalogue-entry.js";
import { aclsEntries } from "./commands/acls/entries.js";
import { auditEntries } from "./commands/audit/entries.js";
import { backupEntries } from "./commands/backup/entries.js";
import { benchEntries } from "./commands/bench/entries.js";
import { brokersEntries } from "./commands/brokers/entries.js";
import { clusterEntries } from "./commands/cluster/entries.js";
import { completionEntries } from "./commands/completion/entries.js";
import { configEntries } from "./commands/config/entries.js";
import { consumeEntries } from "./commands/consume/entries.js";
import { deadEntries } from "./commands/dead/entries.js";
import { devEntries } from "./commands/dev/entries.js";
import { doctorEntries } from "./commands/doctor/entries.js";
import { groupsEntries } from "./commands/groups/entries.js";
import { keysEntries } from "./commands/keys/entries.js";
import { logEntries } from "./commands/log/entries.js";
import { mirrorsEntries } from "./commands/mirrors/entries.js";
import { partitionsEntries } from "./commands/partitions/entries.js";
import { produceEntries } from "./commands/produce/entries.js";
import { profileEntries } from "./commands/profile/entries.js";
import { queuesEntries } from "./commands/queues/entries.js";
import { quotasEntries } from "./commands/quotas/entries.js";
import { scheduledEntries } from "./commands/scheduled/entries.js";
import { schedulesEntries } from "./commands/schedules/entries.js";
import { schemasEntries } from "./commands/schemas/entries.js";
import { startEntries } from "./commands/start/entries.js";
import { streamsEntries } from "./commands/streams/entries.js";
import { tokensEntries } from "./commands/tokens/entries.js";
import { topEntries } from "./commands/top/entries.js";
import { topicsEntries } from "./commands/topics/entries.js";
import { transactionsEntries } from "./commands/transactions/entries.js";
import { usersEntries } from "./commands/users/entries.js";

export const groups: Readonly<Record<string, string>> = {
  topics: "create, list, describe, change and delete topics",
  groups: "inspect consumer groups, and reset their offsets",
  queues: "pause and limit queues, and see and retry their jobs",
  streams: "inspect and reset stream applications",
  transactions: "see which transactions are open, and end them",
  scheduled: "find, cancel and reschedule delayed records",
  schedules: "repeat records by cron or at an interval",
  dead: "inspect and replay dead letters",
  schemas: "register, check and inspect schemas",
  keys: "read the history and the version of one key",
  cluster: "inspect, start, upgrade and recover a cluster",
  brokers: "list, drain and remove brokers",
  partitions: "move replicas, and elect leaders",
  mirrors: "copy topics between clusters, and switch over",
  backup: "make, list and verify backups in object storage",
  users: "manage users and passwords",
  tokens: "let web pages and programs in without a password",
  acls: "manage access control lists (ACLs)",
  quotas: "manage quotas of users and clients",
  config: "look up what configuration keys mean, and what a broker has",
  log: "inspect and repair a data directory's files",
  bench: "measure a broker",
  profile: "named defaults, so that a broker need not be named each time",
};

/** The headings of `millrace --help`, each with the first words of its commands. */
export const headings: Readonly<Record<string, readonly string[]>> = {
  "Run a broker:": ["start", "dev", "top", "config", "doctor"],
  "Topics and records:": ["topics", "produce", "consume", "keys", "schemas", "transactions"],
  "Consumers and jobs:": ["groups", "queues", "streams", "scheduled", "schedules", "dead"],
  "Operate a cluster:": [
    "cluster",
    "brokers",
    "partitions",
    "mirrors",
    "backup",
    "restore",
    "log",
    "bench",
  ],
  "Security:": ["users", "tokens", "audit", "acls", "quotas"],
};

/** Every command, in the order of `--help`. Each noun keeps its list in `entries.ts`. */
export const catalogue: readonly CatalogueEntry[] = [
  ...startEntries,
  ...devEntries,
  ...topEntries,
  ...topicsEntries,
  ...groupsEntries,
  ...queuesEntries,
  ...streamsEntries,
  ...transactionsEntries,
  ...scheduledEntries,
  ...schedulesEntries,
  ...deadEntries,
  ...schemasEntries,
  ...produceEntries,
  ...consumeEntries,
  ...keysEntries,
  ...clusterEntries,
  ...brokersEntries,
  ...partitionsEntries,
  ...mirrorsEntries,
  ...backupEntries,
  ...usersEntries,
  ...tokensEntries,
  ...auditEntries,
  ...aclsEntries,
  ...quotasEntries,
  ...configEntries,
  ...logEntries,
  ...benchEntries,
  ...doctorEntries,
  ...profileEntries,
  ...completionEntries,
];

/** The words of a command line that can name a command: those before the first option. */
export function commandWords(argv: readonly string[]): readonly string[] {
  const end = argv.findIndex((word) => word.startsWith("-"));
  const words = end < 0 ? argv : argv.slice(0, end);
  return words[0] === "help" ? words.slice(1) : words;
}

/** The entry a command line names. */
export function findEntry(argv: readonly string[]): CatalogueEntry | undefined {
  const words = commandWords(argv);
  return catalogue.find(({ path }) => path.every((word, index) => word === words[index]));
}
