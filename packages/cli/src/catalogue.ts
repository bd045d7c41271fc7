// Every command by its path, with the line that lists it, and how to load it. A command line loads the one command it
// names: `topics list` does not wait for a server, a histogram or a log reader to be read from disk.

import type { Command } from "commander";
import type { CommandContext } from "./context.js";

export interface CatalogueEntry {
  /** One word, or group and word. */
  readonly path: readonly [string] | readonly [string, string];
  readonly summary: string;
  /** In no list: for programs. */
  readonly isHidden?: boolean;
  load(): Promise<(context: CommandContext) => Command>;
}

export const groups: Readonly<Record<string, string>> = {
  topics: "create, list, describe, change and delete topics",
  groups: "inspect consumer groups, and reset their offsets",
  transactions: "see which transactions are open, and end them",
  dead: "inspect and replay dead letters",
  cluster: "inspect, start, upgrade and recover a cluster",
  brokers: "list, drain and remove brokers",
  partitions: "move replicas, and elect leaders",
  users: "manage users and passwords",
  tokens: "let web pages and programs in without a password",
  acls: "manage access control lists (ACLs)",
  quotas: "manage quotas of users and clients",
  config: "look up what configuration keys mean, and what a broker has",
  log: "inspect and repair a data directory's files",
  bench: "measure a broker",
  profile: "named defaults, so that a broker need not be named each time",
};

export const catalogue: readonly CatalogueEntry[] = [
  {
    path: ["start"],
    summary: "run a broker until Ctrl-C",
    load: async () => (await import("./commands/start/start.js")).startCommand,
  },
  {
    path: ["dev"],
    summary: "run a broker for development, and a program beside it",
    load: async () => (await import("./commands/dev/dev.js")).devCommand,
  },
  {
    path: ["top"],
    summary: "watch topics, groups and clients at work",
    load: async () => (await import("./commands/top/top.js")).topCommand,
  },
  {
    path: ["topics", "create"],
    summary: "create topics",
    load: async () => (await import("./commands/topics/topics-create.js")).topicsCreateCommand,
  },
  {
    path: ["topics", "list"],
    summary: "list topics",
    load: async () => (await import("./commands/topics/topics-list.js")).topicsListCommand,
  },
  {
    path: ["topics", "describe"],
    summary: "show topics with their partitions, offsets and sizes",
    load: async () => (await import("./commands/topics/topics-describe.js")).topicsDescribeCommand,
  },
  {
    path: ["topics", "alter"],
    summary: "change a topic's configuration; what is not named stays",
    load: async () => (await import("./commands/topics/topics-alter.js")).topicsAlterCommand,
  },
  {
    path: ["topics", "add-partitions"],
    summary: "give a topic more partitions; keyed records may go elsewhere from then on",
    load: async () =>
      (await import("./commands/topics/topics-add-partitions.js")).topicsAddPartitionsCommand,
  },
  {
    path: ["topics", "trim"],
    summary: "permanently delete a partition's oldest records",
    load: async () => (await import("./commands/topics/topics-trim.js")).topicsTrimCommand,
  },
  {
    path: ["topics", "delete"],
    summary: "permanently delete topics and all their records",
    load: async () => (await import("./commands/topics/topics-delete.js")).topicsDeleteCommand,
  },
  {
    path: ["groups", "list"],
    summary: "list consumer groups",
    load: async () => (await import("./commands/groups/groups-list.js")).groupsListCommand,
  },
  {
    path: ["groups", "describe"],
    summary: "show a group's members, offsets and lag",
    load: async () => (await import("./commands/groups/groups-describe.js")).groupsDescribeCommand,
  },
  {
    path: ["groups", "reset-offsets"],
    summary: "reset the committed offsets of a group without members",
    load: async () =>
      (await import("./commands/groups/groups-reset-offsets.js")).groupsResetOffsetsCommand,
  },
  {
    path: ["groups", "remove-members"],
    summary: "take members out of a group, so that others get their partitions",
    load: async () =>
      (await import("./commands/groups/groups-remove-members.js")).groupsRemoveMembersCommand,
  },
  {
    path: ["groups", "delete"],
    summary: "delete a group without members, and its offsets",
    load: async () => (await import("./commands/groups/groups-delete.js")).groupsDeleteCommand,
  },
  {
    path: ["transactions", "list"],
    summary: "list transactions that are open, the oldest first",
    load: async () =>
      (await import("./commands/transactions/transactions.js")).transactionsListCommand,
  },
  {
    path: ["transactions", "describe"],
    summary: "show a transaction's owner, and the partitions that it blocks",
    load: async () =>
      (await import("./commands/transactions/transactions.js")).transactionsDescribeCommand,
  },
  {
    path: ["transactions", "abort"],
    summary: "abort a transaction, which unblocks its consumers",
    load: async () =>
      (await import("./commands/transactions/transactions.js")).transactionsAbortCommand,
  },
  {
    path: ["dead", "list"],
    summary: "list the records of a dead-letter topic by cause",
    load: async () => (await import("./commands/dead/dead-list.js")).deadListCommand,
  },
  {
    path: ["dead", "replay"],
    summary: "send dead letters to where they came from",
    load: async () => (await import("./commands/dead/dead-replay.js")).deadReplayCommand,
  },
  {
    path: ["dead", "drop"],
    summary: "mark dead letters as done, without sending them",
    load: async () => (await import("./commands/dead/dead-drop.js")).deadDropCommand,
  },
  {
    path: ["produce"],
    summary: "send a record for each line of standard input, a file, or what you type",
    load: async () => (await import("./commands/produce/produce.js")).produceCommand,
  },
  {
    path: ["consume"],
    summary: "print records as they arrive",
    load: async () => (await import("./commands/consume/consume.js")).consumeCommand,
  },
  {
    path: ["cluster", "start"],
    summary: "run several brokers on this machine until Ctrl-C",
    load: async () => (await import("./commands/cluster/cluster-start.js")).clusterStartCommand,
  },
  {
    path: ["cluster", "describe"],
    summary: "show the cluster's id, brokers, controller and problems",
    load: async () =>
      (await import("./commands/cluster/cluster-describe.js")).clusterDescribeCommand,
  },
  {
    path: ["cluster", "health"],
    summary: "list problems and their remedies; exit code 1 if there are any",
    load: async () => (await import("./commands/cluster/cluster-health.js")).clusterHealthCommand,
  },
  {
    path: ["cluster", "quorum"],
    summary: "show which brokers vote on the cluster's metadata, or change them",
    load: async () => (await import("./commands/cluster/cluster-quorum.js")).clusterQuorumCommand,
  },
  {
    path: ["cluster", "upgrade"],
    summary: "raise metadata.version, once all brokers run the new release",
    load: async () => (await import("./commands/cluster/cluster-upgrade.js")).clusterUpgradeCommand,
  },
  {
    path: ["cluster", "recover"],
    summary: "make one broker the only voter, after a majority of the voters is permanently lost",
    load: async () => (await import("./commands/cluster/cluster-recover.js")).clusterRecoverCommand,
  },
  {
    path: ["brokers", "list"],
    summary: "list brokers with their state, leaderships and replicas",
    load: async () => (await import("./commands/brokers/brokers-list.js")).brokersListCommand,
  },
  {
    path: ["brokers", "drain"],
    summary: "move all replicas of a broker to others, so that it can be removed",
    load: async () => (await import("./commands/brokers/brokers-drain.js")).brokersDrainCommand,
  },
  {
    path: ["brokers", "remove"],
    summary: "forget a broker that was drained and has stopped",
    load: async () => (await import("./commands/brokers/brokers-remove.js")).brokersRemoveCommand,
  },
  {
    path: ["partitions", "reassign"],
    summary: "move replicas to the brokers that you name",
    load: async () =>
      (await import("./commands/partitions/partitions-reassign.js")).partitionsReassignCommand,
  },
  {
    path: ["partitions", "elect"],
    summary: "give partitions their preferred leaders, or any that is left",
    load: async () =>
      (await import("./commands/partitions/partitions-elect.js")).partitionsElectCommand,
  },
  {
    path: ["users", "list"],
    summary: "list users",
    load: async () => (await import("./commands/users/users.js")).usersListCommand,
  },
  {
    path: ["users", "create"],
    summary: "create a user; the password is typed, or read from standard input",
    load: async () => (await import("./commands/users/users.js")).usersCreateCommand,
  },
  {
    path: ["users", "password"],
    summary: "change a user's password; connections with the old one are closed",
    load: async () => (await import("./commands/users/users.js")).usersPasswordCommand,
  },
  {
    path: ["users", "delete"],
    summary: "delete a user, and close its connections",
    load: async () => (await import("./commands/users/users.js")).usersDeleteCommand,
  },
  {
    path: ["tokens", "create"],
    summary: "create a token for a web page or a program; it is printed this once",
    load: async () => (await import("./commands/tokens/tokens.js")).tokensCreateCommand,
  },
  {
    path: ["tokens", "list"],
    summary: "list tokens with their owners and expiry",
    load: async () => (await import("./commands/tokens/tokens.js")).tokensListCommand,
  },
  {
    path: ["tokens", "revoke"],
    summary: "revoke a token, and close its connections",
    load: async () => (await import("./commands/tokens/tokens.js")).tokensRevokeCommand,
  },
  {
    path: ["audit"],
    summary: "show the audit log: changes, logins and refusals",
    load: async () => (await import("./commands/audit/audit.js")).auditCommand,
  },
  {
    path: ["acls", "list"],
    summary: "list ACLs, and whether they are enforced",
    load: async () => (await import("./commands/acls/acls.js")).aclsListCommand,
  },
  {
    path: ["acls", "add"],
    summary: "let a user do something, or deny it",
    load: async () => (await import("./commands/acls/acls.js")).aclsAddCommand,
  },
  {
    path: ["acls", "remove"],
    summary: "delete ACLs",
    load: async () => (await import("./commands/acls/acls.js")).aclsRemoveCommand,
  },
  {
    path: ["acls", "check"],
    summary: "whether a user may do something, and why",
    load: async () => (await import("./commands/acls/acls.js")).aclsCheckCommand,
  },
  {
    path: ["acls", "enforce"],
    summary: "turn ACL enforcement on or off",
    load: async () => (await import("./commands/acls/acls.js")).aclsEnforceCommand,
  },
  {
    path: ["quotas", "list"],
    summary: "list quotas",
    load: async () => (await import("./commands/quotas/quotas.js")).quotasListCommand,
  },
  {
    path: ["quotas", "set"],
    summary: "set quotas for a user or client id",
    load: async () => (await import("./commands/quotas/quotas.js")).quotasSetCommand,
  },
  {
    path: ["quotas", "remove"],
    summary: "remove quotas",
    load: async () => (await import("./commands/quotas/quotas.js")).quotasRemoveCommand,
  },
  {
    path: ["config", "describe"],
    summary: "what each configuration key means, with its default; needs no broker",
    load: async () => (await import("./commands/config/config-describe.js")).configDescribeCommand,
  },
  {
    path: ["config", "show"],
    summary: "show the settings of a running broker",
    load: async () => (await import("./commands/config/config-show.js")).configShowCommand,
  },
  {
    path: ["log", "dump"],
    summary: "show what is in a segment, index, snapshot or commit journal file",
    load: async () => (await import("./commands/log/log-dump.js")).logDumpCommand,
  },
  {
    path: ["log", "verify"],
    summary: "check every batch, index and snapshot of a data directory; exit code 1 when damaged",
    load: async () => (await import("./commands/log/log-verify.js")).logVerifyCommand,
  },
  {
    path: ["log", "repair"],
    summary: "set corrupt ranges aside and end the quarantine; offsets stay",
    load: async () => (await import("./commands/log/log-repair.js")).logRepairCommand,
  },
  {
    path: ["bench", "produce"],
    summary: "produce as fast as the broker takes it, beside what its disk can do",
    load: async () => (await import("./commands/bench/bench-produce.js")).benchProduceCommand,
  },
  {
    path: ["bench", "consume"],
    summary: "read a topic from its beginning as fast as it comes",
    load: async () => (await import("./commands/bench/bench-consume.js")).benchConsumeCommand,
  },
  {
    path: ["bench", "latency"],
    summary: "measure produce-to-consume latency at a steady rate, open loop",
    load: async () => (await import("./commands/bench/bench-latency.js")).benchLatencyCommand,
  },
  {
    path: ["doctor"],
    summary: "find out, step by step, why a broker cannot be reached",
    load: async () => (await import("./commands/doctor/doctor.js")).doctorCommand,
  },
  {
    path: ["profile", "list"],
    summary: "list profiles",
    load: async () => (await import("./commands/profile/profile.js")).profileListCommand,
  },
  {
    path: ["profile", "show"],
    summary: "show a profile's settings",
    load: async () => (await import("./commands/profile/profile.js")).profileShowCommand,
  },
  {
    path: ["profile", "set"],
    summary: "create a profile or change its values; an empty value removes one",
    load: async () => (await import("./commands/profile/profile.js")).profileSetCommand,
  },
  {
    path: ["profile", "use"],
    summary: "take defaults from this profile from now on",
    load: async () => (await import("./commands/profile/profile.js")).profileUseCommand,
  },
  {
    path: ["profile", "delete"],
    summary: "delete a profile",
    load: async () => (await import("./commands/profile/profile.js")).profileDeleteCommand,
  },
  {
    path: ["completion"],
    summary: "print the script that completes commands in bash, zsh or fish",
    load: async () => (await import("./commands/completion/completion.js")).completionCommand,
  },
  {
    path: ["complete"],
    summary: "the words that may follow; what the completion scripts call",
    isHidden: true,
    load: async () => (await import("./commands/completion/completion.js")).completeCommand,
  },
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
