// `millrace queues pause`, `resume` and `limit`.

import type { Admin, QueueAdmin, RateLimit } from "@millrace/client-admin";
import { isMillraceError } from "@millrace/protocol";
import type { Command } from "commander";
import { CliError } from "../../cli-error.js";
import type { CliCommand, ClientOptions, Definition } from "../../command.js";
import type { CommandContext } from "../../context.js";
import { jsonText } from "../../terminal/json.js";
import { escapeControls } from "../../terminal/text.js";
import { withAdmin } from "../../with-admin.js";
import { formatRateLimit, parseRateLimit } from "./rate-limit.js";

type Options = ClientOptions & { readonly new?: boolean };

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
  const { paused, rateLimit } = await withAdmin(context, options, async (admin) => {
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

const addQueue = (command: CliCommand): Command =>
  command
    .argument("<queue>", "the queue's group")
    .option("--new", "accept a queue that has had no worker yet")
    .clientOptions();

export const queuesPauseCommand: Definition = (command) =>
  command
    .with(addQueue)
    .examples(["millrace queues pause mailers"])
    .runs((context, queue: string, options: Options) =>
      alter(context, queue, options, (queues) => queues.pause(queue, { signal: context.signal })),
    );

export const queuesResumeCommand: Definition = (command) =>
  command
    .with(addQueue)
    .examples(["millrace queues resume mailers"])
    .runs((context, queue: string, options: Options) =>
      alter(context, queue, options, (queues) => queues.resume(queue, { signal: context.signal })),
    );

export const queuesLimitCommand: Definition = (command) =>
  command
    .with(addQueue)
    .argument("<limit>", "jobs per period, such as 100/s or 500/15m, or none", parseRateLimit)
    .examples(["millrace queues limit mailers 100/s", "millrace queues limit mailers none"])
    .runs((context, queue: string, limit: RateLimit | "none", options: Options) =>
      alter(context, queue, options, (queues) =>
        queues.setRateLimit(queue, limit === "none" ? null : limit, { signal: context.signal }),
      ),
    );
