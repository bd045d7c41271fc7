// `millrace queues pause`, `resume`, `prioritize`, `keep-unfinished` and `limit`.

import type { Admin, QueueAdmin } from "@millrace/client-admin";
import { isMillraceError } from "@millrace/protocol";
import { type Command, Option } from "commander";
import { assuming } from "../../assumptions.js";
import { CliError, usageError } from "../../cli-error.js";
import type { CliCommand, ClientOptions, Definition } from "../../command.js";
import type { CommandContext } from "../../context.js";
import { collectNotEmpty, parseDurationMs } from "../../parse.js";
import { jsonText } from "../../terminal/json.js";
import { isRemovalAccepted } from "../../terminal/removal.js";
import { escapeControls } from "../../terminal/text.js";
import { withAdmin } from "../../with-admin.js";
import { formatRateLimit, parseRateLimit } from "./rate-limit.js";
import {
  furtherLimitTexts,
  parseRunningLimit,
  runningLimitTexts,
  settingsJson,
} from "./running-limits.js";

type Options = ClientOptions & { readonly new?: boolean };

const parseLock = assuming(
  (text) => (text === "default" ? undefined : parseDurationMs.assumption(text)),
  (text: string) => (text === "default" ? "none" : parseDurationMs(text)),
);

/** A mistyped name must not look like a paused queue. @throws CliError */
async function requireKnown(
  { signal }: CommandContext,
  admin: Admin,
  queue: string,
): Promise<void> {
  if (Object.values(await admin.queues.settings(queue, { signal })).some(Boolean)) {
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

/** These commands take no configuration key, and the broker's refusal has its own remedy. */
function withoutHintOnKeys(error: unknown): never {
  throw isMillraceError(error) && error.code === "INVALID_CONFIG"
    ? new CliError(error.reason, { code: error.code, cause: error })
    : error;
}

async function alter(
  context: CommandContext,
  queue: string,
  options: Options,
  change: (queues: QueueAdmin) => Promise<void>,
): Promise<void> {
  const { signal, terminal } = context;
  const settings = await withAdmin(context, options, async (admin) => {
    if (options.new !== true) {
      await requireKnown(context, admin, queue);
    }
    await change(admin.queues).catch(withoutHintOnKeys);
    return await admin.queues.settings(queue, { signal });
  });
  const { paused, rateLimit } = settings;
  const running = Object.values(runningLimitTexts(settings)).filter(Boolean).join(", and ");
  const further = Object.values(furtherLimitTexts(settings)).filter(Boolean).join(", and ");
  const limit =
    rateLimit === null ? "no rate limit" : `a rate limit of ${formatRateLimit(rateLimit)}`;
  terminal.out(
    options.json
      ? jsonText({ queue, ...settingsJson(settings) })
      : `Queue ${escapeControls(queue)} is ${paused ? "paused" : "active"}, with ${limit}.${running && ` Its limit of running jobs is ${running}.`}${further && ` It has ${further}.`}${settings.prioritized ? " Its jobs start by priority." : ""}${settings.keepUnfinished ? " It keeps its unfinished jobs." : ""}`,
  );
}

const addQueue = (command: CliCommand): Command =>
  command
    .argument("<queue>", "the queue's group")
    .option("--new", "accept a queue that has had no worker yet")
    .clientOptions();

interface PauseOptions extends Options {
  readonly key?: readonly string[];
  readonly allKeys?: boolean;
}

const setPaused =
  (verb: "pause" | "resume") =>
  (context: CommandContext, queue: string, options: PauseOptions): Promise<void> =>
    alter(context, queue, options, async (queues) => {
      const { signal } = context;
      const keys = options.allKeys
        ? ((await queues.settings(queue, { signal })).pausedKeys ?? [])
        : options.key;
      for (const chosen of keys?.map((key) => ({ key })) ?? [{}]) {
        await queues[verb](queue, { ...chosen, signal });
      }
    });

export const queuesPauseCommand: Definition = (command) =>
  command
    .with(addQueue)
    .option("--key <key>", "only the jobs with this key; repeatable", collectNotEmpty)
    .examples(["millrace queues pause mailers", "millrace queues pause webhooks --key acme"])
    .runs(setPaused("pause"));

export const queuesResumeCommand: Definition = (command) =>
  command
    .with(addQueue)
    .option("--key <key>", "a paused key instead of the queue; repeatable", collectNotEmpty)
    .addOption(new Option("--all-keys", "all paused keys instead of the queue").conflicts("key"))
    .examples(["millrace queues resume mailers", "millrace queues resume webhooks --key acme"])
    .runs(setPaused("resume"));

async function prioritizeQueue(
  context: CommandContext,
  queue: string,
  options: Options & { readonly off?: boolean },
): Promise<void> {
  const { signal, terminal } = context;
  await alter(context, queue, options, (queues) =>
    queues.setPrioritized(queue, options.off !== true, { signal }),
  );
  if (options.off === true && !options.json) {
    terminal.note(
      "Priorities are off. A program whose definition has prioritized: true turns them on again when it starts.",
    );
  }
}

export const queuesPrioritizeCommand: Definition = (command) =>
  command
    .with(addQueue)
    .option("--off", "ignore the priorities again")
    .examples(["millrace queues prioritize reports", "millrace queues prioritize reports --off"])
    .runs(prioritizeQueue);

async function keepUnfinished(
  context: CommandContext,
  queue: string,
  options: Options & { readonly off?: boolean; readonly yes?: boolean },
): Promise<void> {
  const { signal, terminal } = context;
  const isAccepted =
    options.off !== true ||
    (await withAdmin(context, options, (_, client) =>
      isRemovalAccepted(context, client, { kind: "releaseHolds", group: queue }, options),
    ));
  if (!isAccepted) {
    return;
  }
  await alter(context, queue, options, (queues) =>
    queues.setKeepUnfinished(queue, options.off !== true, { signal }),
  );
  if (options.off === true && !options.json) {
    terminal.note(
      "The next pass of retention deletes the unfinished jobs that are too old. A program whose definition has keepUnfinished: true turns the setting on again when it starts.",
    );
  }
}

export const queuesKeepUnfinishedCommand: Definition = (command) =>
  command
    .with(addQueue)
    .option("--off", "let retention.ms delete unfinished jobs too")
    .option("-y, --yes", "do not ask before that deletes held jobs")
    .examples([
      "millrace queues keep-unfinished reports",
      "millrace queues keep-unfinished reports --off",
    ])
    .runs(keepUnfinished);

interface LimitOptions extends Options {
  readonly maxRunning?: number | "none";
  readonly maxRunningPerKey?: number | "none";
  readonly perKey?: ReturnType<typeof parseRateLimit>;
  readonly lock?: number | "none";
}

const orNull = <Limit>(limit: Limit | "none"): Limit | null => (limit === "none" ? null : limit);

async function limitQueue(
  context: CommandContext,
  queue: string,
  rate: LimitOptions["perKey"],
  options: LimitOptions,
): Promise<void> {
  const { signal } = context;
  const limits = {
    rateLimit: orNull(rate),
    maxRunning: orNull(options.maxRunning),
    maxRunningPerKey: orNull(options.maxRunningPerKey),
    limitPerKey: orNull(options.perKey),
    lockMs: orNull(options.lock),
  };
  if (Object.values(limits).every((limit) => limit === undefined)) {
    throw usageError("Give a rate, --max-running, --max-running-per-key, --per-key or --lock.");
  }
  await alter(context, queue, options, (queues) => queues.configure(queue, limits, { signal }));
}

export const queuesLimitCommand: Definition = (command) =>
  command
    .with(addQueue)
    .argument("[rate]", "jobs per period, such as 100/s or 500/15m, or none", parseRateLimit)
    .option("--max-running <n>", "the most jobs that run at once, or none", parseRunningLimit)
    .option(
      "--max-running-per-key <n>",
      "the most jobs with one key that run at once, or none",
      parseRunningLimit,
    )
    .option("--per-key <rate>", "the jobs with one key per period, or none", parseRateLimit)
    .option("--lock <duration>", "how long a job stays with a silent worker, or default", parseLock)
    .examples([
      "millrace queues limit mailers 100/s",
      "millrace queues limit webhooks --per-key 5/s",
      "millrace queues limit mailers none",
      "millrace queues limit reports --max-running 20 --max-running-per-key 2",
    ])
    .runs(limitQueue);
