// `millrace transactions ...`: those that are open, and a way to end them. Readers of committed
// records wait behind them.

import type { Admin, TopicDescription, TransactionListing } from "@millrace/client-admin";
import { LISTED_TRANSACTIONS_MAX } from "@millrace/protocol";
import { CliError } from "../../cli-error.js";
import type { ClientOptions, Definition } from "../../command.js";
import type { CommandContext } from "../../context.js";
import { jsonText } from "../../terminal/json.js";
import { formatMs, formatTimestamp } from "../../terminal/numbers.js";
import { isRemovalAccepted } from "../../terminal/removal.js";
import { printTable } from "../../terminal/results.js";
import type { Column } from "../../terminal/table.js";
import { escapeControls } from "../../terminal/text.js";
import { withAdmin } from "../../with-admin.js";

const partitionCount = ({ partitions }: TransactionListing): number =>
  partitions.reduce((sum, list) => sum + list.partitions.length, 0);

const openFor = ({ openedAtMs }: TransactionListing): string =>
  formatMs(Math.max(0, Date.now() - openedAtMs));

const columns: readonly Column<TransactionListing>[] = [
  { title: "Producer", value: (row) => String(row.producerId), align: "right" },
  { title: "State", value: (row) => escapeControls(row.state) },
  { title: "OpenFor", value: openFor, align: "right" },
  { title: "Timeout", value: (row) => formatMs(row.timeoutMs), align: "right", isOptional: true },
  { title: "Partitions", value: (row) => String(partitionCount(row)), align: "right" },
  { title: "Client", value: (row) => escapeControls(row.clientId ?? "-"), isFlexible: true },
  { title: "Owner", value: (row) => escapeControls(row.owner), isFlexible: true },
];
const idColumn: Column<TransactionListing> = {
  title: "TransactionalId",
  value: (row) => escapeControls(row.transactionalId ?? "-"),
  isFlexible: true,
};

async function listTransactions(context: CommandContext, options: ClientOptions): Promise<void> {
  const { signal, terminal } = context;
  const transactions = await withAdmin(context, options, (admin) =>
    admin.transactions.list({ signal }),
  );
  if (options.json) {
    terminal.out(jsonText(transactions));
  } else if (transactions.length === 0) {
    terminal.note("No transaction is open.");
  } else {
    const hasIds = transactions.some(({ transactionalId }) => transactionalId !== null);
    const shown = hasIds ? [...columns, idColumn] : columns;
    printTable(terminal, transactions, shown);
  }
  if (transactions.length >= LISTED_TRANSACTIONS_MAX) {
    terminal.note(
      `There may be more: each broker lists its ${LISTED_TRANSACTIONS_MAX} oldest transactions at most.`,
    );
  }
}

async function find(
  admin: Admin,
  name: string,
  signal: AbortSignal | undefined,
): Promise<TransactionListing> {
  const listed = await admin.transactions.list({ producers: [name], signal });
  // A broker that is older than this request's field lists all of them.
  const found = listed.find(
    ({ producerId, transactionalId }) => String(producerId) === name || transactionalId === name,
  );
  if (found === undefined) {
    throw new CliError(`Producer ${escapeControls(name)} has no open transaction.`, {
      code: "INVALID_TXN_STATE",
      hint: "`millrace transactions list` shows those that are open.",
    });
  }
  return found;
}

interface PartitionRow {
  readonly topic: string;
  readonly partition: number;
  /** Where readers of committed records wait for this transaction; null: they do not. */
  readonly readersWaitAt: number | null;
}

function partitionRows(
  { partitions, producerId }: TransactionListing,
  topics: readonly TopicDescription[],
): readonly PartitionRow[] {
  return partitions.flatMap((list) =>
    list.partitions.map((partition) => {
      const described = topics.find(({ name }) => name === list.topic)?.partitions[partition];
      const open = described?.openTransaction;
      const readersWaitAt = open?.producerId === producerId ? open.firstOffset : null;
      return { topic: list.topic, partition, readersWaitAt };
    }),
  );
}

const partitionColumns: readonly Column<PartitionRow>[] = [
  { title: "Topic", value: (row) => row.topic, isFlexible: true },
  { title: "Partition", value: (row) => String(row.partition), align: "right" },
  { title: "ReadersWaitAt", value: (row) => String(row.readersWaitAt ?? "-"), align: "right" },
];

async function describeTransaction(
  context: CommandContext,
  name: string,
  options: ClientOptions,
): Promise<void> {
  const { signal, terminal } = context;
  const { partitions, ...transaction } = await withAdmin(context, options, async (admin) => {
    const found = await find(admin, name, signal);
    const names = found.partitions.map(({ topic }) => topic);
    const topics = names.length === 0 ? [] : await admin.describeTopics(names, { signal });
    const known = topics.filter((topic) => topic.ok);
    return { ...found, partitions: partitionRows(found, known) };
  });
  if (options.json) {
    terminal.out(jsonText({ ...transaction, partitions }));
    return;
  }
  const { colors } = terminal;
  const cell = (title: string, value: string): string => `${colors.bold(`${title}:`)} ${value}`;
  const { clientId, openedAtMs, owner, producerEpoch, producerId, state, timeoutMs } = transaction;
  const { transactionalId } = transaction;
  const lines = [
    [cell("Producer", String(producerId)), cell("Epoch", String(producerEpoch))],
    [cell("State", escapeControls(state)), cell("Opened", formatTimestamp(openedAtMs))],
    [cell("Timeout", formatMs(timeoutMs))],
    ...(transactionalId === null
      ? []
      : [[cell("TransactionalId", escapeControls(transactionalId))]]),
    [cell("Client", escapeControls(clientId ?? "-")), cell("Owner", escapeControls(owner))],
  ];
  terminal.out(lines.map((cells) => cells.join("  ")).join("\n"));
  printTable(terminal, partitions, partitionColumns, { indent: 2 });
}

async function abortTransaction(
  context: CommandContext,
  name: string,
  options: ClientOptions & { readonly yes?: boolean },
): Promise<void> {
  const { signal, terminal } = context;
  await withAdmin(context, options, async (admin, client) => {
    const found = await find(admin, name, signal);
    const { partitions, producerEpoch, producerId } = found;
    const topics = partitions.map(({ topic }) => topic);
    if (
      !(await isRemovalAccepted(
        context,
        client,
        { kind: "abortTransaction", producerId, topics },
        options,
      ))
    ) {
      return;
    }
    await admin.transactions.abort(found, { signal });
    terminal.out(
      options.json
        ? jsonText({ producerId, producerEpoch })
        : `Rolled back the transaction of producer ${producerId}.`,
    );
  });
}

export const transactionsListCommand: Definition = (command) =>
  command.clientOptions().examples(["millrace transactions list"]).runs(listTransactions);

export const transactionsDescribeCommand: Definition = (command) =>
  command
    .argument("<producer>", "the id of the producer, or its transactional id")
    .clientOptions()
    .examples(["millrace transactions describe 8589934592"])
    .runs(describeTransaction);

export const transactionsAbortCommand: Definition = (command) =>
  command
    .argument("<producer>", "the id of the producer, or its transactional id")
    .option("-y, --yes", "do not ask")
    .clientOptions()
    .examples(["millrace transactions abort 8589934592"])
    .runs(abortTransaction);
