// `millrace quotas ...`: how much a user or client may ask of each broker.

import { Admin, type QuotaDescription, type QuotaTarget } from "@millrace/client-admin";
import { type QuotaKey, quotaKeys } from "@millrace/protocol";
import { Argument, Command, InvalidArgumentError } from "commander";
import { assuming } from "../../assumptions.js";
import { usageError } from "../../cli-error.js";
import { withClient } from "../../client.js";
import type { CommandContext } from "../../context.js";
import {
  addClientOptions,
  addExamples,
  type ClientOptions,
  type OutputOptions,
} from "../../options.js";
import { parseBandwidth, parsePositiveCount } from "../../parse.js";
import { jsonText } from "../../terminal/json.js";
import { formatBytes } from "../../terminal/numbers.js";
import { renderTable } from "../../terminal/table.js";
import { escapeControls } from "../../terminal/text.js";

type Options = ClientOptions & OutputOptions & QuotaTarget;
type Limit = readonly [QuotaKey, number];

const isRate = (key: QuotaKey): boolean => key.endsWith("_byte_rate");

const withQuotas = <T>(
  context: CommandContext,
  options: Options,
  work: (quotas: Admin["quotas"]) => Promise<T>,
): Promise<T> => withClient(context, options, (client) => work(new Admin({ client }).quotas));

/** @throws InvalidArgumentError */
function parseKey(text: string): QuotaKey {
  const key = quotaKeys.find((known) => known === text);
  if (key === undefined) {
    throw new InvalidArgumentError(`There are ${quotaKeys.join(", ")}.`);
  }
  return key;
}

/** `producer_byte_rate=10MB`. @throws InvalidArgumentError */
function parseLimit(text: string, before: readonly Limit[] = []): readonly Limit[] {
  const at = text.indexOf("=");
  const key = parseKey(at < 0 ? text : text.slice(0, at));
  const value = text.slice(at + 1);
  if (at < 0 || value === "") {
    throw new InvalidArgumentError(`Write the limit behind it: ${key}=NUMBER.`);
  }
  return [...before, [key, isRate(key) ? parseBandwidth(value) : parsePositiveCount(value)]];
}

function limitAssumption(text: string): string | undefined {
  const [key = "", value = ""] = text.split("=");
  return isRate(parseKey(key)) ? parseBandwidth.assumption(value) : undefined;
}

function limitText(key: QuotaKey, value: number | undefined): string {
  if (value === undefined) {
    return "-";
  }
  return isRate(key)
    ? `${formatBytes(value)}/s`
    : `${value}${key === "request_percentage" ? "%" : ""}`;
}

function quotaTable({ terminal }: CommandContext, quotas: readonly QuotaDescription[]): string {
  const { colors, columns: width } = terminal;
  const limit = (title: string, key: QuotaKey) => ({
    title,
    value: ({ limits }: QuotaDescription) => limitText(key, limits[key]),
  });
  const columns = [
    { title: "User", value: ({ user }: QuotaDescription) => escapeControls(user ?? "any") },
    {
      title: "Client id",
      value: ({ clientId }: QuotaDescription) => escapeControls(clientId ?? "any"),
    },
    limit("Writes", "producer_byte_rate"),
    limit("Reads", "consumer_byte_rate"),
    limit("Time", "request_percentage"),
    limit("Each connection", "connection_byte_rate"),
    limit("Connections", "max_connections"),
  ];
  return renderTable(quotas, columns, { colors, width });
}

async function listQuotas(context: CommandContext, options: Options): Promise<void> {
  const { signal, terminal } = context;
  const quotas = await withQuotas(context, options, (all) => all.list({ signal }));
  if (options.json) {
    terminal.out(jsonText(quotas));
  } else if (quotas.length === 0) {
    terminal.note(
      "There are no quotas. `millrace quotas set --user NAME producer_byte_rate=10MB` creates one.",
    );
  } else {
    terminal.out(quotaTable(context, quotas));
  }
}

async function alterQuota(
  context: CommandContext,
  limits: { readonly [K in QuotaKey]?: number | null },
  options: Options,
): Promise<void> {
  const { clientId, user } = options;
  const { signal, terminal } = context;
  if (user === undefined && clientId === undefined) {
    throw usageError("say whom the quota is for: --user NAME, --client-id ID, or both");
  }
  const quota = await withQuotas(context, options, async (quotas) => {
    await quotas.alter({ user, clientId }, limits, { signal });
    const all = await quotas.list({ signal });
    return all.find((one) => one.user === (user ?? null) && one.clientId === (clientId ?? null));
  });
  if (options.json) {
    terminal.out(jsonText(quota ?? null));
  } else if (quota === undefined) {
    terminal.out("No limit is left.");
  } else {
    terminal.out(quotaTable(context, [quota]));
  }
}

const addTarget = (command: Command): Command =>
  command
    .option("--user <name>", "this user; * for each without a quota, ANONYMOUS before a login")
    .option("--client-id <id>", "clients that call themselves so; * for each without a quota");

export function quotasListCommand(context: CommandContext): Command {
  const command = new Command("list")
    .description("list quotas")
    .action((options: Options) => listQuotas(context, options));
  addClientOptions(command, context);
  return addExamples(command, ["millrace quotas list"]);
}

export function quotasSetCommand(context: CommandContext): Command {
  const keys = `KEY=LIMIT for each broker: ${quotaKeys.join(", ")}`;
  const command = new Command("set")
    .description("set quotas for a user or client id")
    .addArgument(new Argument("<limit...>", keys).argParser(assuming(limitAssumption, parseLimit)))
    .action((limits: readonly Limit[], options: Options) =>
      alterQuota(context, Object.fromEntries(limits), options),
    );
  addTarget(command);
  addClientOptions(command, context);
  return addExamples(command, [
    "millrace quotas set --user billing producer_byte_rate=10MB",
    "millrace quotas set --user '*' request_percentage=25 max_connections=100",
    "millrace quotas set --user billing --client-id report consumer_byte_rate=1MB",
  ]);
}

export function quotasRemoveCommand(context: CommandContext): Command {
  const command = new Command("remove")
    .description("remove quotas")
    .addArgument(
      new Argument("[key...]", "only these; without it all").argParser(
        (text: string, before: readonly QuotaKey[] | undefined) => [
          ...(before ?? []),
          parseKey(text),
        ],
      ),
    )
    .action((keys: readonly QuotaKey[], options: Options) => {
      const gone = keys.length === 0 ? quotaKeys : keys;
      return alterQuota(context, Object.fromEntries(gone.map((key) => [key, null])), options);
    });
  addTarget(command);
  addClientOptions(command, context);
  return addExamples(command, ["millrace quotas remove --user billing producer_byte_rate"]);
}
