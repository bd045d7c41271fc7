// `millrace quotas ...`: how much a user or client may ask of each broker.

import type { QuotaDescription, QuotaTarget } from "@millrace/client-admin";
import { type QuotaKey, quotaKeys, shownName } from "@millrace/protocol";
import { type Command, InvalidArgumentError } from "commander";
import { assuming } from "../../assumptions.js";
import { usageError } from "../../cli-error.js";
import type { ClientOptions, Definition } from "../../command.js";
import type { CommandContext } from "../../context.js";
import { parseBandwidth, parsePositiveCount } from "../../parse.js";
import { jsonText } from "../../terminal/json.js";
import { formatBytes } from "../../terminal/numbers.js";
import { printList, printTable } from "../../terminal/results.js";
import type { Column } from "../../terminal/table.js";
import { escapeControls } from "../../terminal/text.js";
import { withAdmin } from "../../with-admin.js";

type Options = ClientOptions & QuotaTarget;
type Limit = readonly [QuotaKey, number];

const isRate = (key: QuotaKey): boolean => key.endsWith("_byte_rate");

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

const limit = (title: string, key: QuotaKey): Column<QuotaDescription> => ({
  title,
  value: ({ limits }) => limitText(key, limits[key]),
});

const columns: readonly Column<QuotaDescription>[] = [
  { title: "User", value: ({ user }) => escapeControls(shownName(user ?? "any")) },
  { title: "Client id", value: ({ clientId }) => escapeControls(shownName(clientId ?? "any")) },
  limit("Writes", "producer_byte_rate"),
  limit("Reads", "consumer_byte_rate"),
  limit("Time", "request_percentage"),
  limit("Each connection", "connection_byte_rate"),
  limit("Connections", "max_connections"),
];

async function listQuotas(context: CommandContext, options: Options): Promise<void> {
  const { signal, terminal } = context;
  const quotas = await withAdmin(context, options, (admin) => admin.quotas.list({ signal }));
  const whenEmpty =
    "There are no quotas. `millrace quotas set --user NAME producer_byte_rate=10MB` creates one.";
  printList(terminal, options, quotas, columns, whenEmpty);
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
  const quota = await withAdmin(context, options, async ({ quotas }) => {
    await quotas.alter({ user, clientId }, limits, { signal });
    const all = await quotas.list({ signal });
    return all.find((one) => one.user === (user ?? null) && one.clientId === (clientId ?? null));
  });
  if (options.json) {
    terminal.out(jsonText(quota ?? null));
  } else if (quota === undefined) {
    terminal.out("No limit is left.");
  } else {
    printTable(terminal, [quota], columns);
  }
}

const addTarget = (command: Command): Command =>
  command
    .option("--user <name>", "this user; * for each without a quota, ANONYMOUS before a login")
    .option("--client-id <id>", "clients that call themselves so; * for each without a quota");

export const quotasListCommand: Definition = (command) =>
  command.clientOptions().examples(["millrace quotas list"]).runs(listQuotas);

export const quotasSetCommand: Definition = (command) =>
  command
    .argument(
      "<limit...>",
      `KEY=LIMIT for each broker: ${quotaKeys.join(", ")}`,
      assuming(limitAssumption, parseLimit),
    )
    .with(addTarget)
    .clientOptions()
    .examples([
      "millrace quotas set --user billing producer_byte_rate=10MB",
      "millrace quotas set --user '*' request_percentage=25 max_connections=100",
      "millrace quotas set --user billing --client-id report consumer_byte_rate=1MB",
    ])
    .runs((context, limits: readonly Limit[], options: Options) =>
      alterQuota(context, Object.fromEntries(limits), options),
    );

export const quotasRemoveCommand: Definition = (command) =>
  command
    .argument(
      "[key...]",
      "only these; without it all",
      (text, before: readonly QuotaKey[] = []) => [...before, parseKey(text)],
    )
    .with(addTarget)
    .clientOptions()
    .examples(["millrace quotas remove --user billing producer_byte_rate"])
    .runs((context, keys: readonly QuotaKey[], options: Options) => {
      const gone = keys.length === 0 ? quotaKeys : keys;
      return alterQuota(context, Object.fromEntries(gone.map((key) => [key, null])), options);
    });
