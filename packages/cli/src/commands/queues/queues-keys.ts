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

const lowerBound = (count: number): string => (count === 0 ? "unknown" : `≥${formatCount(count)}`);

const columnsOf = (waitingText: (count: number) => string): readonly Column<Row>[] => [
  { title: "Key", value: ({ key }) => escapeControls(shownName(key)), isFlexible: true },
  { title: "Running", value: ({ running }) => formatCount(running), align: "right" },
  { title: "Waiting", value: ({ waiting }) => waitingText(waiting), align: "right" },
  { title: "Reason", value: ({ reason }) => reason },
];

const waitingIn = (parts: readonly Pick<Row, "waiting">[]): number =>
  parts.reduce((sum, { waiting }) => sum + waiting, 0);

async function listKeys(
  context: CommandContext,
  queue: string,
  options: ClientOptions,
): Promise<void> {
  const { signal, terminal } = context;
  const [keys, { limitPerKey, maxRunningPerKey, pausedKeys = [] }, partitions] = await withAdmin(
    context,
    options,
    (admin) =>
      Promise.all([
        admin.queues.limitedKeys(queue, { signal }),
        admin.queues.settings(queue, { signal }),
        admin.describeQueue(queue, { signal }).catch(() => undefined),
      ]),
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
  // A leader learns a job's key only when the job's turn comes, so any other waiting job may have one of these.
  const isExact = partitions !== undefined && waitingIn(partitions) <= waitingIn(rows);
  printList(terminal, options, rows, columnsOf(isExact ? formatCount : lowerBound), none);
}

export const queuesKeysCommand: Definition = (command) =>
  command
    .argument("<queue>", "the queue's group")
    .clientOptions()
    .examples(["millrace queues keys reports"])
    .runs(listKeys);
