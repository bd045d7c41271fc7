// `millrace cluster health`: what is wrong, and what to do. For people, and for monitors by its
// exit code.

import {
  Admin,
  type ClusterDescription,
  type ClusterProblem,
  ClusterWatch,
  listAbbreviatedSchedules,
  nodeProblems,
  summaryOf,
  type WorkProblem,
  type WorkReading,
  WorkWatch,
} from "@millrace/client-admin";
import type { ClusterClient } from "@millrace/client-core";
import { quoteInput, zoneDoubt } from "@millrace/client-core";
import { isMillraceError, reasonOf } from "@millrace/protocol";
import { counted } from "@millrace/runtime";
import { Option } from "commander";
import { withClient } from "../../client.js";
import type { ClientOptions, Definition } from "../../command.js";
import type { CommandContext } from "../../context.js";
import { exitCodes } from "../../exit-codes.js";
import { jsonText } from "../../terminal/json.js";
import { escapeControls } from "../../terminal/text.js";

interface HealthOptions extends ClientOptions {
  readonly strict?: boolean;
  readonly brokersOnly?: boolean;
}

/** It may have stopped just now. */
const CONTROLLER_MS = 2_000;
/** The command does not wait for the election of a schedule's leader. */
const SCHEDULES_MS = 5_000;

/** One line for each problem, the worst first. */
export function healthLines(
  { terminal }: CommandContext,
  { brokers, partitionCount, problems }: ClusterDescription,
): readonly string[] {
  const { colors } = terminal;
  const paints: Readonly<Record<ClusterProblem["severity"], (text: string) => string>> = {
    error: colors.red,
    warning: colors.yellow,
    notice: colors.dim,
  };
  const isWell = problems.every(({ severity }) => severity === "notice");
  const cluster = `${counted(brokers.length, "broker")}, ${counted(partitionCount, "partition")}`;
  return [
    ...(isWell ? [`${colors.green("healthy:")} ${cluster}, all replicas in sync.`] : []),
    ...problems.map(
      ({ severity, message }) => `${paints[severity](`${severity}:`)} ${escapeControls(message)}`,
    ),
  ];
}

async function describeCluster(
  client: ClusterClient,
  signal: AbortSignal,
): Promise<ClusterDescription> {
  const described = await new Admin({ client }).describeCluster({ signal });
  const { brokers, controllerId, nodeId } = described;
  const isThere = brokers.some(
    (broker) => broker.nodeId === controllerId && broker.state === "running",
  );
  if (controllerId === nodeId || !isThere) {
    return described;
  }
  // It knows more: which brokers it did not let in.
  const asked = client.request(
    { nodeId: controllerId },
    "describeCluster",
    {},
    { signal, timeoutMs: CONTROLLER_MS },
  );
  return await asked.then(
    ({ body }) => body,
    () => described,
  );
}

type Findings = Pick<WorkReading, "groups" | "problems">;

/** A failure of these checks is reported like their findings: it must not fail the command. */
async function workProblems(
  client: ClusterClient,
  cluster: ClusterDescription,
  signal: AbortSignal,
): Promise<Findings> {
  try {
    const admin = new Admin({ client });
    // The command does not wait for brokers that are known to be down.
    const brokers = cluster.brokers.filter(({ state }) => state !== "fenced");
    const watch = new ClusterWatch({
      describeCluster: () => Promise.resolve({ ...cluster, brokers }),
      describeStats: (options) => admin.describeStats(options),
    });
    const traffic = await watch.read({ include: ["groups", "topics"], points: 1, signal });
    const { groups, problems } = await new WorkWatch(client).read(traffic, { signal });
    const ofNodes = nodeProblems(traffic).map(
      ({ message }): WorkProblem => ({ kind: "node", name: null, message }),
    );
    return { groups, problems: [...ofNodes, ...problems] };
  } catch (error) {
    const message = `Groups and dead letters could not be checked: ${reasonOf(error)}`;
    return { groups: [], problems: [{ kind: "unchecked", name: null, message }] };
  }
}

/** Names the schedules whose zone is an abbreviation. They keep running. */
async function scheduleProblems(
  client: ClusterClient,
  signal: AbortSignal,
): Promise<readonly WorkProblem[]> {
  try {
    const timeoutMs = SCHEDULES_MS;
    const schedules = await listAbbreviatedSchedules({ client, timeoutMs }, { signal, timeoutMs });
    return schedules.flatMap(({ id, timeZone = "" }): WorkProblem[] => {
      const doubt = zoneDoubt(timeZone);
      return doubt === undefined || doubt.kind === "sign"
        ? []
        : [
            {
              kind: "schedule-zone",
              name: id,
              message: `Schedule ${quoteInput(id)}: ${doubt.text} in millrace schedules upsert.`,
            },
          ];
    });
  } catch (error) {
    // A broker without schedules has none to check.
    return isMillraceError(error) && error.code === "UNSUPPORTED_VERSION"
      ? []
      : [
          {
            kind: "unchecked",
            name: null,
            message: `Schedules could not be checked: ${reasonOf(error)}`,
          },
        ];
  }
}

async function showHealth(context: CommandContext, options: HealthOptions): Promise<void> {
  const { terminal, signal } = context;
  const { cluster, findings } = await withClient(context, options, async (client) => {
    const described = await describeCluster(client, signal);
    const checks =
      options.brokersOnly === true
        ? undefined
        : Promise.all([workProblems(client, described, signal), scheduleProblems(client, signal)]);
    return { cluster: described, findings: await checks };
  });
  signal.throwIfAborted();
  const [{ groups = [], problems: trouble = [] } = {}, doubts = []] = findings ?? [];
  const work = [...trouble, ...doubts];
  const { problems } = cluster;
  const isHealthy = problems.every(({ severity }) => severity === "notice");
  // A stalled consumer is no reason to stop a rolling update of the brokers.
  const needsAttention =
    problems.some(({ code }) => code === "stalled") ||
    summaryOf(trouble, groups).some(({ failsStrict }) => failsStrict);
  const hasFailed = !isHealthy || (options.strict === true && needsAttention);
  context.exitCode = hasFailed ? exitCodes.FAILURE : exitCodes.OK;
  if (options.json) {
    terminal.out(jsonText({ isHealthy, problems, work }));
    return;
  }
  for (const line of healthLines(context, cluster)) {
    terminal.out(line);
  }
  for (const { message, severity } of summaryOf(work, groups)) {
    const { dim, yellow } = terminal.colors;
    const label = severity === "notice" ? dim("notice:") : yellow("attention:");
    terminal.out(`${label} ${escapeControls(message)}`);
  }
}

export const clusterHealthCommand: Definition = (command) =>
  command
    .option(
      "--strict",
      "exit with 1 also for stalled groups, open dead letters, nearly full disks and expiring certificates",
    )
    .addOption(
      new Option("--brokers-only", "do not check groups, dead letters and schedules").conflicts(
        "strict",
      ),
    )
    .clientOptions()
    .examples(["millrace cluster health", "millrace cluster health --strict"])
    .runs(showHealth);
