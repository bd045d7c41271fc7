// A projection of the bank's accounts, which fails on some entries. An operator replays their letters,
// as the command line does, for its group or for all. Neither may change an account.

import { settleLetters } from "@millrace/client-consumer";
import type { Millrace } from "millrace";
import { Client } from "millrace/internal";

export const STATEMENTS_DEAD = "accounts-dead";

/** Handles the topic's records until the signal aborts. */
export async function printStatements(
  client: Millrace,
  topic: string,
  signal: AbortSignal,
): Promise<void> {
  await using consumer = client.consumer({ group: "statements", topics: topic, from: "earliest" });
  const failed = new Set<string | null>();
  await consumer.run(
    (record) => {
      if (record.offset % 4 === 0 && failed.size < failed.add(record.text()).size) {
        throw new Error("the printer is jammed");
      }
    },
    { deadLetter: STATEMENTS_DEAD, signal },
  );
}

export async function replayStatements(client: Millrace, isForAll: boolean): Promise<void> {
  const source = { client: Client.clusterOf(client), topic: STATEMENTS_DEAD };
  await settleLetters(source, { action: "replay", isForAll });
}
