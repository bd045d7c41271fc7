// `millrace queues retry --failed`: runs the jobs again that have an open letter in `TOPIC-dead`.

import type { Admin } from "@millrace/client-admin";
import { type Settled, settleFailedJobs } from "@millrace/client-consumer";
import type { ClusterClient } from "@millrace/client-core";
import { deadLetterTopicOf } from "@millrace/protocol";
import type { CommandContext } from "../../context.js";
import { formatCount } from "../../terminal/numbers.js";
import { Progress } from "../../terminal/progress.js";
import { escapeControls } from "../../terminal/text.js";
import { onlyTopicOf } from "./only-topic.js";

interface FailedJobs {
  readonly queue: string;
  readonly topic: string | undefined;
  readonly key: string | undefined;
  readonly jobIds: readonly string[] | undefined;
}

export async function retryFailed(
  context: CommandContext,
  admin: Admin,
  client: ClusterClient,
  { jobIds, key, queue: groupId, topic: named }: FailedJobs,
): Promise<Settled> {
  const { signal, terminal } = context;
  const topic =
    named ?? (await onlyTopicOf(context, admin, groupId, "Name the jobs' topic with --topic."));
  const progress = new Progress({ terminal, label: "retrying", format: formatCount });
  const counts = await settleFailedJobs(
    { client, groupId, topic, signal, warn: (text) => terminal.note(escapeControls(text)) },
    {
      action: "replay",
      filter: { jobIds, key },
      onProgress: (sent) => progress.update(sent, "jobs"),
    },
  ).finally(() => progress.stop());
  if (groupId !== topic) {
    terminal.note(
      `Only the letters in ${deadLetterTopicOf(topic)} count. For those of another topic, use \`millrace dead replay\`.`,
    );
  }
  return counts;
}
