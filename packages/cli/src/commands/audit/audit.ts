// `millrace audit`: who changed what, and who logged in.

import type { ConsumerRecord } from "@millrace/client-consumer";
import { AUDIT_TOPIC, type AuditEvent, isMillraceError } from "@millrace/protocol";
import { Option } from "commander";
import { withClient } from "../../client.js";
import type { ClientOptions, Definition } from "../../command.js";
import type { CommandContext } from "../../context.js";
import { parseFrom, type StartPosition } from "../../parse.js";
import { jsonLine } from "../../terminal/json.js";
import { type Column, renderTable } from "../../terminal/table.js";
import { escapeControls } from "../../terminal/text.js";
import { readRecords } from "../consume/read-records.js";

interface AuditOptions extends ClientOptions {
  readonly from: StartPosition;
  readonly user?: string;
  readonly follow?: boolean;
}

const FROM_DEFAULT = { last: 100 } as const;

const outcomeOf = ({ error }: AuditEvent): string => (error === "NONE" ? "done" : error);

function columnsFor({ terminal: { colors } }: CommandContext): readonly Column<AuditEvent>[] {
  return [
    { title: "Time", value: ({ time }) => escapeControls(time) },
    { title: "User", value: ({ principal }) => escapeControls(principal), isFlexible: true },
    { title: "Token", value: ({ token }) => escapeControls(token ?? "-"), isOptional: true },
    { title: "From", value: ({ address }) => escapeControls(address.replace(/:\d+$/, "")) },
    { title: "Request", value: ({ request }) => escapeControls(request) },
    {
      title: "Outcome",
      value: outcomeOf,
      paint: (text, { error }) => (error === "NONE" ? text : colors.red(text)),
    },
    {
      title: "What",
      value: ({ changes }) => escapeControls(changes.join("; ")),
      isFlexible: true,
    },
  ];
}

/** Prints rows as they come, below one heading; columns stay as wide as they were. */
class GrowingTable {
  readonly #context: CommandContext;
  readonly #columns: readonly Column<AuditEvent>[];
  readonly #widths = new Map<string, number>();

  constructor(context: CommandContext) {
    this.#context = context;
    this.#columns = columnsFor(context);
  }

  print(events: readonly AuditEvent[]): void {
    const { terminal } = this.#context;
    const { colors, columns: width } = terminal;
    const isFirst = this.#widths.size === 0;
    const columns = this.#columns.map((column, index) => {
      const widths = events.map((event) => column.value(event).length);
      const widest = Math.max(this.#widths.get(column.title) ?? 0, ...widths);
      this.#widths.set(column.title, widest);
      const isLast = index === this.#columns.length - 1;
      return isLast
        ? column
        : { ...column, value: (event: AuditEvent) => column.value(event).padEnd(widest) };
    });
    const [heading = "", ...lines] = renderTable(events, columns, { colors, width }).split("\n");
    terminal.out((isFirst ? [heading, ...lines] : lines).join("\n"));
  }
}

function eventOf(record: ConsumerRecord): AuditEvent {
  return JSON.parse(record.text() ?? "{}") as AuditEvent;
}

async function showAudit(context: CommandContext, options: AuditOptions): Promise<void> {
  const { terminal } = context;
  const { follow = false, from, json = false, user } = options;
  // The last events of one user may lie anywhere in the log.
  const last =
    user !== undefined && !follow && typeof from === "object" && "last" in from
      ? from.last
      : undefined;
  const table = new GrowingTable(context);
  const found: AuditEvent[] = [];
  const sink = {
    async write(records: Iterable<ConsumerRecord>): Promise<void> {
      for (const record of records) {
        const event = eventOf(record);
        if (user === undefined || event.principal === user) {
          found.push(event);
        }
      }
      if (last !== undefined) {
        found.splice(0, found.length - last);
      } else if (json) {
        for (const event of found.splice(0)) {
          terminal.out(jsonLine(event));
        }
      } else if (follow && found.length > 0) {
        table.print(found.splice(0));
      }
    },
    close: () => Promise.resolve(),
  };
  await withClient(context, options, async (client, waiting) => {
    try {
      await readRecords(context, client, {
        topics: [AUDIT_TOPIC],
        options: { from: last === undefined ? from : "earliest", untilEnd: !follow },
        sink,
        waiting,
        onBatch: () => {},
      });
    } catch (error) {
      // The brokers make the topic with the first event.
      if (!isMillraceError(error) || error.code !== "UNKNOWN_TOPIC_OR_PARTITION") {
        throw error;
      }
    }
  });
  if (json) {
    for (const event of found) {
      terminal.out(jsonLine(event));
    }
  } else if (found.length > 0) {
    table.print(found);
  } else if (user === undefined) {
    terminal.note("There is nothing yet, or no broker asks for a login.");
  } else {
    const scope = last === undefined ? " in this time; --from earliest shows all there is" : "";
    terminal.note(`There is nothing of ${user}${scope}.`);
  }
}

export const auditCommand: Definition = (command) =>
  command
    .addOption(
      new Option("--from <position>", "earliest, last:N, 10m (back from now), a date")
        .argParser(parseFrom)
        .default(FROM_DEFAULT as StartPosition, "last:100"),
    )
    .option("--user <name>", "only what this user did")
    .option("-f, --follow", "keep printing new entries")
    .clientOptions()
    .examples([
      "millrace audit",
      "millrace audit --from 7d --user billing",
      "millrace audit --follow --json | jq .changes",
    ])
    .runs(showAudit);
