// `millrace schedules ...`: records that repeat by a cron expression or at an interval.

import { Admin, type ScheduleListing } from "@millrace/client-admin";
import { quoteInput, zoneDoubt } from "@millrace/client-core/internal";
import { Command, Option } from "commander";
import { CliError, usageError } from "../../cli-error.js";
import { withClient } from "../../client.js";
import type { CommandContext } from "../../context.js";
import {
  addClientOptions,
  addExamples,
  type ClientOptions,
  type OutputOptions,
} from "../../options.js";
import { type ParsedHeader, parseDurationMs, parseHeaders } from "../../parse.js";
import { jsonText } from "../../terminal/json.js";
import { formatMs, formatTimestamp } from "../../terminal/numbers.js";
import { type Column, renderTable } from "../../terminal/table.js";
import { escapeControls } from "../../terminal/text.js";

type Options = ClientOptions & OutputOptions;

interface UpsertOptions extends Options {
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
  const { runAfter } = await import("@millrace/broker/internal");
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
  const schedule = await withClient(context, options, (client) =>
    new Admin({ client }).schedules.upsert(definition, { signal }),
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

async function list(context: CommandContext, options: Options): Promise<void> {
  const { signal, terminal } = context;
  const schedules = await withClient(context, options, (client) =>
    new Admin({ client }).schedules.list({ signal }),
  );
  if (options.json) {
    terminal.out(jsonText(schedules));
  } else if (schedules.length === 0) {
    terminal.note("No schedule exists. Create one: millrace schedules upsert --help");
  } else {
    terminal.out(
      renderTable(schedules, columns, { colors: terminal.colors, width: terminal.columns }),
    );
  }
}

async function remove(context: CommandContext, id: string, options: Options): Promise<void> {
  const { signal, terminal } = context;
  const isDeleted = await withClient(context, options, (client) =>
    new Admin({ client }).schedules.delete(id, { signal }),
  );
  if (!isDeleted) {
    throw new CliError(`No schedule has the id ${quoteInput(id)}.`, {
      hint: "See: millrace schedules list",
    });
  }
  terminal.out(options.json ? jsonText({ deleted: id }) : `Deleted schedule ${quoteInput(id)}.`);
}

export function schedulesUpsertCommand(context: CommandContext): Command {
  const command = new Command("upsert")
    .description("create or replace a schedule")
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
    .action((id: string, options: UpsertOptions) => upsert(context, id, options));
  addClientOptions(command, context);
  return addExamples(command, [
    "millrace schedules upsert digest --topic emails --cron '0 8 * * 1'",
    "millrace schedules upsert sweep --topic chores --every 15m --value carts",
  ]);
}

export function schedulesListCommand(context: CommandContext): Command {
  const command = new Command("list")
    .description("list schedules with their next runs")
    .action((options: Options) => list(context, options));
  addClientOptions(command, context);
  return addExamples(command, ["millrace schedules list"]);
}

export function schedulesDeleteCommand(context: CommandContext): Command {
  const command = new Command("delete")
    .description("delete a schedule")
    .argument("<id>", "the schedule's id")
    .action((id: string, options: Options) => remove(context, id, options));
  addClientOptions(command, context);
  return addExamples(command, ["millrace schedules delete digest"]);
}
