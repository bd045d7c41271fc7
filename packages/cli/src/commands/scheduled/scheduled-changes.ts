// `millrace scheduled cancel` and `reschedule`.

import type { ScheduledAdmin, ScheduledName } from "@millrace/client-admin";
import { formatMoment, quoteInput } from "@millrace/client-core";
import { parseDelayedId } from "@millrace/protocol";
import { counted } from "@millrace/runtime";
import { type Command, Option } from "commander";
import { CliError, usageError } from "../../cli-error.js";
import type { ClientOptions, Definition } from "../../command.js";
import type { CommandContext } from "../../context.js";
import { parseDeliverAt, parseDurationMs } from "../../parse.js";
import { jsonText } from "../../terminal/json.js";
import { withAdmin } from "../../with-admin.js";

interface Options extends ClientOptions {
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
  const malformed = ids.find((id) => parseDelayedId(id) === undefined);
  if (topic === undefined && malformed !== undefined) {
    throw usageError(
      `Expected the id of a delayed record, such as 2-17, got ${quoteInput(malformed)}. A record id needs --topic.`,
    );
  }
  const changed: string[] = [];
  const missing: string[] = [];
  try {
    await withAdmin(context, options, async ({ scheduled }) => {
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

const addIds = (command: Command): Command =>
  command
    .argument("<id...>", "the ids that `send` or `millrace scheduled list` gave")
    .option("--topic <topic>", "the ids are record ids in this topic");

export const scheduledCancelCommand: Definition = (command) =>
  command
    .with(addIds)
    .clientOptions()
    .examples([
      "millrace scheduled cancel 2-17",
      "millrace scheduled cancel --topic emails remind-17",
    ])
    .runs((context, ids: string[], options: Options) =>
      changeAll(context, options, {
        ids,
        verb: "Cancelled",
        apply: (scheduled, record) => scheduled.cancel(record, { signal: context.signal }),
      }),
    );

export const scheduledRescheduleCommand: Definition = (command) =>
  command
    .with(addIds)
    .option("--delay <duration>", "deliver them this long from now: 0s, 2h, 7d", parseDurationMs)
    .addOption(
      new Option("--deliver-at <time>", "deliver them at this time: 18:00, tomorrow 9:00, a date")
        .argParser(parseDeliverAt)
        .conflicts("delay"),
    )
    .clientOptions()
    .examples(["millrace scheduled reschedule --topic emails remind-17 --delay 0s"])
    .runs((context, ids: string[], options: Options) => {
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
          scheduled.reschedule(record, { delayMs, deliverAt }, { signal: context.signal }),
      });
    });
