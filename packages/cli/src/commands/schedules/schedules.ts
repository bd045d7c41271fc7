// `millrace schedules ...`: records that repeat by a cron expression or at an interval.

import type { ScheduleListing } from "@millrace/client-admin";
import { quoteInput, zoneDoubt } from "@millrace/client-core";
import { Option } from "commander";
import { CliError, usageError } from "../../cli-error.js";
import type { ClientOptions, Definition } from "../../command.js";
import type { CommandContext } from "../../context.js";
import { type ParsedHeader, parseDurationMs, parseHeaders } from "../../parse.js";
import { jsonText } from "../../terminal/json.js";
import { formatMs, formatTimestamp } from "../../terminal/numbers.js";
import { printList } from "../../terminal/results.js";
import type { Column } from "../../terminal/table.js";
import { escapeControls } from "../../terminal/text.js";
import { withAdmin } from "../../with-admin.js";

interface UpsertOptions extends ClientOptions {
  readonly topic: string;
  readonly cron?: string;
  readonly timeZone?: string;
  readonly every?: number;
  readonly key?: string;
  readonly value?: string;
  readonly headers?: readonly ParsedHeader[];
}

const recurrenceOf = ({ cron, everyMs, timeZone }: ScheduleListing): string =>
  everyMs === undefined ? escapeControls(`${cron} (${timeZone})`) : `every ${formatMs(everyMs)}`;

const columns: readonly Column<ScheduleListing>[] = [
  { title: "Id", value: (row) => escapeControls(row.id) },
  { title: "Topic", value: (row) => row.topic },
  { title: "Runs", value: recurrenceOf },
  { title: "NextAt", value: (row) => formatTimestamp(row.nextAt) },
];

const SHOWN_RUNS = 3;

/** Returns the next runs. Several show a rhythm that one hides, such as hourly instead of daily. */
async function nextRuns({
  cron = "",
  everyMs = 0,
  nextAt,
  timeZone = "",
}: ScheduleListing): Promise<number[]> {
  const { runAfter } = await import("@millrace/broker");
  const runs: number[] = [];
  try {
    let run: number | undefined = nextAt;
    while (run !== undefined && runs.push(run) < SHOWN_RUNS) {
      run = runAfter({ cron, everyMs, timeZone }, run, run);
    }
  } catch {
    // The broker may know more time zones than this machine. Its own answer stands alone then.
  }
  return runs;
}

async function upsert(context: CommandContext, id: string, options: UpsertOptions): Promise<void> {
  const { signal, terminal } = context;
  const { cron, every: everyMs, headers, key, timeZone, topic, value = "" } = options;
  if (cron === undefined && everyMs === undefined) {
    throw usageError("A schedule needs --cron or --every.");
  }
  const definition = { id, topic, cron, timeZone, everyMs, key, value, headers };
  const schedule = await withAdmin(context, options, (admin) =>
    admin.schedules.upsert(definition, { signal }),
  );
  const doubt = zoneDoubt(timeZone ?? "");
  if (doubt !== undefined) {
    terminal.note(`${doubt.text}.`);
  }
  if (options.json) {
    terminal.out(jsonText(schedule));
    return;
  }
  const [next, ...later] = (await nextRuns(schedule)).map((run) => formatTimestamp(run));
  terminal.out(`Schedule ${quoteInput(id)} runs next at ${next}.`);
  if (later.length > 0) {
    terminal.note(`Then at ${later.join(" and ")}.`);
  }
}

async function list(context: CommandContext, options: ClientOptions): Promise<void> {
  const { signal, terminal } = context;
  const schedules = await withAdmin(context, options, (admin) => admin.schedules.list({ signal }));
  const whenEmpty = "No schedule exists. Create one: millrace schedules upsert --help";
  printList(terminal, options, schedules, columns, whenEmpty);
}

async function remove(context: CommandContext, id: string, options: ClientOptions): Promise<void> {
  const { signal, terminal } = context;
  const isDeleted = await withAdmin(context, options, (admin) =>
    admin.schedules.delete(id, { signal }),
  );
  if (!isDeleted) {
    throw new CliError(`No schedule has the id ${quoteInput(id)}.`, {
      hint: "See: millrace schedules list",
    });
  }
  terminal.out(options.json ? jsonText({ deleted: id }) : `Deleted schedule ${quoteInput(id)}.`);
}

export const schedulesUpsertCommand: Definition = (command) =>
  command
    .argument("<id>", "the schedule's name in the cluster")
    .requiredOption("--topic <topic>", "the topic that gets a record for each run")
    .option("--cron <expression>", "five fields from minute to weekday, or six with seconds")
    .option("--time-zone <zone>", "the IANA zone of --cron: Europe/London (default: UTC)")
    .addOption(
      new Option("--every <duration>", "run at this interval: 30s, 2h, 7d")
        .argParser(parseDurationMs)
        .conflicts(["cron", "timeZone"]),
    )
    .option("--key <key>", "the record's key")
    .option("--value <value>", "the record's value (default: empty)")
    .option("-H, --headers <list>", "the record's headers: source=shop,trace=42", parseHeaders)
    .clientOptions()
    .examples([
      "millrace schedules upsert digest --topic emails --cron '0 8 * * 1'",
      "millrace schedules upsert sweep --topic chores --every 15m --value carts",
    ])
    .runs(upsert);

export const schedulesListCommand: Definition = (command) =>
  command.clientOptions().examples(["millrace schedules list"]).runs(list);

export const schedulesDeleteCommand: Definition = (command) =>
  command
    .argument("<id>", "the schedule's id")
    .clientOptions()
    .examples(["millrace schedules delete digest"])
    .runs(remove);
