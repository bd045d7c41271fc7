// `millrace queues pause`, `resume` and `limit`.

import { Admin, type QueueAdmin, type RateLimit } from "@millrace/client-admin";
import { isMillraceError } from "@millrace/protocol";
import { Command } from "commander";
import { CliError } from "../../cli-error.js";
import { withClient } from "../../client.js";
import type { CommandContext } from "../../context.js";
import {
  addClientOptions,
  addExamples,
  type ClientOptions,
  type OutputOptions,
} from "../../options.js";
import { jsonText } from "../../terminal/json.js";
import { escapeControls } from "../../terminal/text.js";
import { formatRateLimit, parseRateLimit } from "./rate-limit.js";

type Options = ClientOptions & OutputOptions & { readonly new?: boolean };

/** A mistyped name must not look like a paused queue. @throws CliError */
async function requireKnown(
  { signal }: CommandContext,
  admin: Admin,
  queue: string,
): Promise<void> {
  const { paused, rateLimit } = await admin.queues.settings(queue, { signal });
  if (paused || rateLimit !== null) {
    return;
  }
  try {
    await admin.describeGroup(queue, { signal });
  } catch (error) {
    if (isMillraceError(error) && error.code === "GROUP_ID_NOT_FOUND") {
      throw new CliError(`There is no queue ${escapeControls(queue)}.`, {
        hint: "Add --new if its first worker is still to come. See: millrace queues list",
      });
    }
    throw error;
  }
}

async function alter(
  context: CommandContext,
  queue: string,
  options: Options,
  change: (queues: QueueAdmin) => Promise<void>,
): Promise<void> {
  const { signal, terminal } = context;
  const { paused, rateLimit } = await withClient(context, options, async (client) => {
    const admin = new Admin({ client });
    if (options.new !== true) {
      await requireKnown(context, admin, queue);
    }
    await change(admin.queues);
    return await admin.queues.settings(queue, { signal });
  });
  const limit =
    rateLimit === null ? "no rate limit" : `a rate limit of ${formatRateLimit(rateLimit)}`;
  terminal.out(
    options.json
      ? jsonText({ queue, paused, rateLimit })
      : `Queue ${escapeControls(queue)} is ${paused ? "paused" : "active"}, with ${limit}.`,
  );
}

function settingCommand(context: CommandContext, name: string): Command {
  const command = new Command(name)
    .argument("<queue>", "the queue's group")
    .option("--new", "accept a queue that has had no worker yet");
  addClientOptions(command, context);
  return command;
}

export function queuesPauseCommand(context: CommandContext): Command {
  const command = settingCommand(context, "pause")
    .description("stop the delivery of jobs to all workers")
    .action((queue: string, options: Options) =>
      alter(context, queue, options, (queues) => queues.pause(queue, { signal: context.signal })),
    );
  return addExamples(command, ["millrace queues pause mailers"]);
}

export function queuesResumeCommand(context: CommandContext): Command {
  const command = settingCommand(context, "resume")
    .description("end a queue's pause")
    .action((queue: string, options: Options) =>
      alter(context, queue, options, (queues) => queues.resume(queue, { signal: context.signal })),
    );
  return addExamples(command, ["millrace queues resume mailers"]);
}

export function queuesLimitCommand(context: CommandContext): Command {
  const command = settingCommand(context, "limit")
    .description("set or remove the rate limit of all workers together")
    .argument("<limit>", "jobs per period, such as 100/s or 500/15m, or none", parseRateLimit)
    .action((queue: string, limit: RateLimit | "none", options: Options) =>
      alter(context, queue, options, (queues) =>
        queues.setRateLimit(queue, limit === "none" ? null : limit, { signal: context.signal }),
      ),
    );
  return addExamples(command, [
    "millrace queues limit mailers 100/s",
    "millrace queues limit mailers none",
  ]);
}
