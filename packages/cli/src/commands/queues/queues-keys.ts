// `millrace queues keys`: the keys that are paused or at a limit.

import { shownName } from "@millrace/protocol";
import type { ClientOptions, Definition } from "../../command.js";
import type { CommandContext } from "../../context.js";
import { formatCount } from "../../terminal/numbers.js";
import { printList } from "../../terminal/results.js";
import type { Column } from "../../terminal/table.js";
import { escapeControls } from "../../terminal/text.js";
import { withAdmin } from "../../with-admin.js";

interface Row {
  readonly key: string;
  readonly running: number;
  readonly waiting: number;
  readonly reason: string;
}

const columns: readonly Column<Row>[] = [
  { title: "Key", value: ({ key }) => escapeControls(shownName(key)), isFlexible: true },
  { title: "Running", value: ({ running }) => formatCount(running), align: "right" },
  { title: "Waiting", value: ({ waiting }) => formatCount(waiting), align: "right" },
  { title: "Reason", value: ({ reason }) => reason },
];

async function listKeys(
  context: CommandContext,
  queue: string,
  options: ClientOptions,
): Promise<void> {
  const { signal, terminal } = context;
  const [keys, { limitPerKey, maxRunningPerKey, pausedKeys = [] }] = await withAdmin(
    context,
    options,
    ({ queues }) =>
      Promise.all([queues.limitedKeys(queue, { signal }), queues.settings(queue, { signal })]),
  );
  const rows = keys.map((each) => ({ ...each, key: Buffer.from(each.key).toString() }));
  const listed = new Set(rows.map(({ key }) => key));
  // A leader lists only the keys whose jobs it has held back.
  for (const key of pausedKeys.map((bytes) => Buffer.from(bytes).toString())) {
    if (!listed.has(key)) {
      rows.push({ key, running: 0, waiting: 0, reason: "paused" });
    }
  }
  const none =
    (maxRunningPerKey ?? limitPerKey) === undefined
      ? "The queue has no limit per key."
      : "No key is at its limit.";
  printList(terminal, options, rows, columns, none);
}

export const queuesKeysCommand: Definition = (command) =>
  command
    .argument("<queue>", "the queue's group")
    .clientOptions()
    .examples(["millrace queues keys reports"])
    .runs(listKeys);
