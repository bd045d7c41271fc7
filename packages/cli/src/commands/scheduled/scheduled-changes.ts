// `millrace scheduled cancel` and `reschedule`.

import { Admin, type ScheduledAdmin, type ScheduledName } from "@millrace/client-admin";
import { formatMoment, quoteInput } from "@millrace/client-core/internal";
import { parseScheduleId } from "@millrace/protocol/internal";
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
import { parseDeliverAt, parseDurationMs } from "../../parse.js";
import { jsonText } from "../../terminal/json.js";
import { counted } from "../../terminal/numbers.js";

interface Options extends ClientOptions, OutputOptions {
  readonly topic?: string;
  readonly delay?: number;
  readonly deliverAt?: number;
}

interface Change {
  readonly ids: readonly string[];
  readonly verb: "Cancelled" | "Rescheduled";
  apply(scheduled: ScheduledAdmin, record: ScheduledName | string): Promise<boolean>;
}

export const notWaiting = (ids: readonly string[]): CliError =>
  new CliError(`No delayed record waits under ${ids.join(", ")}.`, {
    hint: "It is delivered or was cancelled before. See: millrace scheduled list",
  });

async function changeAll(
  context: CommandContext,
  options: Options,
  { apply, ids, verb }: Change,
): Promise<void> {
  const { json, topic } = options;
  const malformed = ids.find((id) => parseScheduleId(id) === undefined);
  if (topic === undefined && malformed !== undefined) {
    throw usageError(
      `Expected the id of a delayed record, such as 2-17, got ${quoteInput(malformed)}. A record id needs --topic.`,
    );
  }
  const changed: string[] = [];
  const missing: string[] = [];
  try {
    await withClient(context, options, async (client) => {
      const { scheduled } = new Admin({ client });
      for (const id of new Set(ids)) {
        const record = topic === undefined ? id : { topic, recordId: id };
        ((await apply(scheduled, record)) ? changed : missing).push(id);
      }
    });
  } finally {
    context.terminal.out(
      json
        ? jsonText({ [verb.toLowerCase()]: changed, missing })
        : `${verb} ${counted(changed.length, "delayed record")}.`,
    );
  }
  if (missing.length > 0) {
    throw notWaiting(missing);
  }
}

const takingIds = (name: string): Command =>
  new Command(name)
    .argument("<id...>", "the ids that `send` or `millrace scheduled list` gave")
    .option("--topic <topic>", "the ids are record ids in this topic");

export function scheduledCancelCommand(context: CommandContext): Command {
  const { signal } = context;
  const command = takingIds("cancel")
    .description("cancel delayed records before they are due")
    .action((ids: string[], options: Options) =>
      changeAll(context, options, {
        ids,
        verb: "Cancelled",
        apply: (scheduled, record) => scheduled.cancel(record, { signal }),
      }),
    );
  addClientOptions(command, context);
  return addExamples(command, [
    "millrace scheduled cancel 2-17",
    "millrace scheduled cancel --topic emails remind-17",
  ]);
}

export function scheduledRescheduleCommand(context: CommandContext): Command {
  const { signal } = context;
  const command = takingIds("reschedule")
    .description("give delayed records another time")
    .option("--delay <duration>", "deliver them this long from now: 0s, 2h, 7d", parseDurationMs)
    .addOption(
      new Option("--deliver-at <time>", "deliver them at this time: 18:00, tomorrow 9:00, a date")
        .argParser(parseDeliverAt)
        .conflicts("delay"),
    )
    .action((ids: string[], options: Options) => {
      const { delay: delayMs, deliverAt } = options;
      if (delayMs === undefined && deliverAt === undefined) {
        throw usageError("The new time needs --delay or --deliver-at.");
      }
      if (deliverAt !== undefined && deliverAt <= Date.now()) {
        context.terminal.note(`${formatMoment(deliverAt)} has passed, so delivery is immediate.`);
      }
      return changeAll(context, options, {
        ids,
        verb: "Rescheduled",
        apply: (scheduled, record) =>
          scheduled.reschedule(record, { delayMs, deliverAt }, { signal }),
      });
    });
  addClientOptions(command, context);
  return addExamples(command, [
    "millrace scheduled reschedule --topic emails remind-17 --delay 0s",
  ]);
}
