// `millrace mirrors list`: each mirror's topics with their lag, and its problems.

import { isFailing, type MirrorDescription, mirrorLagText } from "@millrace/client-admin";
import type { ClientOptions, Definition } from "../../command.js";
import type { CommandContext } from "../../context.js";
import { jsonText } from "../../terminal/json.js";
import { formatCount } from "../../terminal/numbers.js";
import { printTable } from "../../terminal/results.js";
import type { Column } from "../../terminal/table.js";
import { escapeControls } from "../../terminal/text.js";
import { noteTexts, problemText, withMirrors } from "./with-mirrors.js";

interface Row {
  readonly mirror: MirrorDescription;
  readonly topic: MirrorDescription["topics"][number] | undefined;
}

const peerText = ({ address, isOutbound }: MirrorDescription): string =>
  address === "" ? "-" : `${isOutbound ? "to" : "from"} ${escapeControls(address)}`;

const secondsText = (ms: number | null | undefined): string =>
  typeof ms === "number" ? formatCount(Math.round(ms / 1000)) : "-";

const columns: readonly Column<Row>[] = [
  { title: "Mirror", value: ({ mirror }) => mirror.name },
  { title: "Topic", value: ({ topic }) => topic?.name ?? "-" },
  {
    title: "State",
    value: ({ mirror, topic }) =>
      mirror.state + (isFailing(mirror, topic?.name) ? ", failing" : ""),
  },
  {
    title: "Lag",
    value: ({ mirror, topic }) =>
      topic && mirror.state !== "promoted" ? mirrorLagText(topic, formatCount) : "-",
    align: "right",
  },
  { title: "Seconds", value: ({ topic }) => secondsText(topic?.lagMs), align: "right" },
  { title: "Cluster", value: ({ mirror }) => peerText(mirror), isFlexible: true },
];

async function listMirrors(context: CommandContext, options: ClientOptions): Promise<void> {
  const { signal, terminal } = context;
  const mirrors = await withMirrors(context, options, (all) => all.list({ signal }));
  if (options.json) {
    terminal.out(jsonText(mirrors));
    return;
  }
  if (mirrors.length === 0) {
    terminal.note("There are no mirrors. `millrace mirrors create TOPIC --from URL` creates one.");
    return;
  }
  const rows = mirrors.flatMap((mirror) =>
    (mirror.topics.length === 0 ? [undefined] : mirror.topics).map((topic) => ({ mirror, topic })),
  );
  printTable(terminal, rows, columns);
  for (const mirror of mirrors) {
    for (const text of [...mirror.problems.map(problemText), ...noteTexts(mirror)]) {
      terminal.out(`Mirror ${mirror.name}: ${text}`);
    }
  }
}

export const mirrorsListCommand: Definition = (command) =>
  command.clientOptions().examples(["millrace mirrors list"]).runs(listMirrors);
