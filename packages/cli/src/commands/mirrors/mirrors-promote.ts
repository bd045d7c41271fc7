// `millrace mirrors promote NAME`: this cluster takes the topics over.

import type { MirrorPromotion } from "@millrace/client-admin";
import type { ClusterClient } from "@millrace/client-core";
import { isMillraceError } from "@millrace/protocol";
import { counted } from "@millrace/runtime";
import { usageError } from "../../cli-error.js";
import type { ClientOptions, Definition } from "../../command.js";
import type { CommandContext } from "../../context.js";
import { isConfirmed } from "../../terminal/confirm.js";
import { jsonText } from "../../terminal/json.js";
import { isRemovalAccepted } from "../../terminal/removal.js";
import { escapeControls } from "../../terminal/text.js";
import { withAdmin } from "../../with-admin.js";
import { waiting } from "./with-mirrors.js";

const CHECK_MS = 45_000;
const BLOCK_CONDITION =
  'A promotion can block only a Millrace cluster on which the mirror has the right "alter cluster".';

function lossText({ missingMs, missingRecords }: MirrorPromotion): string {
  const period =
    missingMs === null
      ? "The source's latest records"
      : `The source's last ${counted(Math.max(1, Math.ceil(missingMs / 1000)), "second")}`;
  const known = missingRecords ? `, at least ${counted(missingRecords, "record")}` : "";
  return `${period} may be missing${known}, and so may its newest topics.`;
}

function completenessLines({
  mirror: { delayedRecords, isSourceBlocked, last },
}: MirrorPromotion): string[] {
  const lines = [];
  if (last !== undefined) {
    lines.push(
      `The copy began with the last ${counted(last, "offset")} of each partition. Only the source has the earlier records.`,
    );
  }
  if (delayedRecords > 0) {
    lines.push(
      `The source keeps ${counted(delayedRecords, "delayed record")}, which will not arrive here: run \`millrace scheduled list\` there.`,
    );
  }
  return lines.length > 0 ? lines : [`No record is missing${isSourceBlocked ? "" : " so far"}.`];
}

const rewindLines = ({ mirror: { cutTimeMs = 0, topics } }: MirrorPromotion): string[] => [
  `They are as the source was at ${new Date(cutTimeMs).toISOString()}. Its later records are missing.`,
  ...topics.flatMap(({ lostRecords, lostTopic, name }) =>
    lostTopic === null
      ? []
      : [`Moved ${counted(lostRecords, "later record")} of ${name} to ${lostTopic}.`],
  ),
];

/** Names the topics that the mirror's queues lack, and asks if there are some. */
async function isCompleteEnough(
  context: CommandContext,
  client: ClusterClient,
  name: string,
  options: { readonly yes?: boolean },
): Promise<boolean> {
  const { signal, terminal } = context;
  const ask = () =>
    client.request("any", "checkPromotion", { name }, { signal, timeoutMs: CHECK_MS });
  const missing = await client.retry(ask, { signal, timeoutMs: CHECK_MS }).then(
    ({ body }) => body.missing,
    // A broker of the previous release cannot tell.
    (error: unknown) =>
      isMillraceError(error) && error.code === "UNSUPPORTED_VERSION" ? [] : Promise.reject(error),
  );
  for (const line of missing) {
    terminal.note(escapeControls(line));
  }
  const question = "Jobs may fail, or repeat their steps. Promote all the same?";
  return missing.length === 0 || (await isConfirmed(context, options, question, "changed"));
}

async function promote(
  context: CommandContext,
  name: string,
  options: ClientOptions & {
    readonly now?: boolean;
    readonly consistent?: boolean;
    readonly yes?: boolean;
  },
): Promise<void> {
  const { consistent = false, now = false } = options;
  if (consistent && !now) {
    throw usageError(
      "--consistent needs --now",
      "A planned promotion loses nothing, so it is consistent already.",
    );
  }
  const wait = waiting(context);
  const result = await withAdmin(context, options, async ({ mirrors }, client) => {
    const removal = { kind: "promoteNow", mirror: name, isConsistent: consistent } as const;
    const isAccepted = await (now
      ? isRemovalAccepted(context, client, removal, options)
      : isCompleteEnough(context, client, name, options));
    return isAccepted ? await mirrors.promote(name, { now, consistent, ...wait }) : undefined;
  });
  if (result === undefined) {
    return;
  }
  wait.onProgress(result.mirror);
  const lines = [
    `Promoted mirror ${name}: its topics are writable.`,
    ...(consistent ? rewindLines(result) : now ? [lossText(result)] : completenessLines(result)),
    result.mirror.isSourceBlocked
      ? "The source's topics are read-only."
      : "The source is not blocked: keep producers away from it.",
    ...(now || result.mirror.isSourceBlocked ? [] : [BLOCK_CONDITION]),
  ];
  context.terminal.out(options.json ? jsonText(result) : lines.join("\n"));
}

export const mirrorsPromoteCommand: Definition = (command) =>
  command
    .argument("<name>", "a mirror")
    .option("--now", "after a disaster: neither block the source nor wait for its last records")
    .option(
      "--consistent",
      "with --now: return to the source's newest moment that has arrived whole",
    )
    .option("-y, --yes", "do not ask")
    .clientOptions()
    .examples([
      "millrace mirrors promote orders",
      "millrace mirrors promote orders --now",
      "millrace mirrors promote orders --now --consistent",
    ])
    .runs(promote);
