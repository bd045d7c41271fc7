// Kafka's clients with both brokers behind them, as tables for the terminal.

import { type Client, durabilities, kafkaClients } from "../clients.js";
import type { Results } from "../results.js";
import { produceColumns, readColumns } from "./columns.js";
import { figureOf } from "./figures.js";
import { type Column, cell, winner } from "./tables.js";

const isShown = ({ title }: Column): boolean => !/10 KiB|client CPU/.test(title);
const words = (what: string, columns: readonly Column[]): Column[] =>
  columns.filter(isShown).map((column) => ({ ...column, title: `${what}: ${column.title}` }));
const columns = [...words("produce", produceColumns), ...words("consume", readColumns)];

/** Both brokers with one client, the better figure of each column in bold. */
function pair(results: Results, clients: readonly Client[], synced: boolean): string[] {
  const rows = clients.map(({ name, server, title }) => {
    const durability = durabilities[server].find((one) => one.synced === synced)?.name ?? "";
    const series = { client: name, durability };
    const of = ({ figure, workload }: Column) => figureOf(results, series, workload, figure);
    return { title, cells: columns.map(of) };
  });
  const best = columns.map((column, at) =>
    winner(
      rows.map(({ cells }) => cells[at]),
      column.best,
    ),
  );
  return rows.map(({ cells, title }, row) => {
    const texts = cells.map((spread, at) => {
      const text = spread === undefined ? "–" : cell(spread);
      return best[at] === row ? `**${text}**` : text;
    });
    return `| ${title} | ${texts.join(" | ")} |`;
  });
}

export function kafkaClientsText(results: Results): string {
  const table = (synced: boolean): string =>
    [
      `| ${synced ? "synced before the answer" : "in the page cache"} | ${columns.map(({ title }) => title).join(" | ")} |`,
      `| --- |${columns.map(() => " ---: |").join("")}`,
      ...kafkaClients.flatMap((clients) => pair(results, clients, synced)),
    ].join("\n");
  return `${table(true)}\n\n${table(false)}`;
}
