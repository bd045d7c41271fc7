// One round of the relay: it sends the records, and then makes the calls that follow their jobs.

import { reasonOf } from "@millrace/protocol";
import type { Millrace } from "millrace";
import { Client } from "millrace/internal";
import { type FollowRow, followRowOf, isFollowRow } from "./follow-rows.js";
import { type OutgoingRow, outgoingOf, type Row } from "./outbox-row.js";
import { isMissingGroup, isMissingTopic, RowJobs } from "./row-jobs.js";
import { isRefusedJob, type RowSender } from "./row-sender.js";

/** Begins the `error` of a row that holds back no other. */
export const REFUSED_JOB = "the queue refuses this job: ";

/** A row of `unsentJobsOf`. */
export type UnsentJob = Pick<Row, "id" | "position" | "topic">;

export interface RoundParts {
  readonly client: Millrace;
  readonly sender: RowSender;
  unsentJobs(rows: readonly FollowRow[]): Promise<readonly UnsentJob[]>;
  warn(message: string, error: unknown, fields: object): void;
}

export class Round {
  /** The positions of the rows that need no further send. */
  readonly sent = new Set<string>();
  /** The errors by position. A row that is held back is in neither list. */
  readonly failed = new Map<string, string>();
  readonly #parts: RoundParts;

  constructor(parts: RoundParts) {
    this.#parts = parts;
  }

  /** @param removed the positions of the rows that an unsent removal follows, whose jobs must never start */
  async play(rows: readonly Row[], removed: ReadonlySet<string>): Promise<void> {
    const nowMs = Client.clusterOf(this.#parts.client).runtime.clock.nowMs();
    const records = rows.filter((row) => !isFollowRow(row) && !removed.has(row.position));
    for (const { position } of rows.filter((row) => removed.has(row.position))) {
      this.sent.add(position);
    }
    await this.#send(await this.#lacking(records.map((row) => outgoingOf(row, nowMs))));
    await this.#follow(rows.filter(isFollowRow).map(followRowOf));
  }

  /** Resolves to the rows without the resent ones whose job is still there, or may be. */
  async #lacking(rows: readonly OutgoingRow[]): Promise<readonly OutgoingRow[]> {
    const resent = rows.filter(({ isResent, queue }) => isResent && queue !== undefined);
    if (resent.length === 0) {
      return rows;
    }
    const jobs = new RowJobs(this.#parts.client);
    const look = async (ofId: readonly OutgoingRow[]): Promise<void> => {
      try {
        for await (const { position } of jobs.present(ofId)) {
          this.sent.add(position);
        }
      } catch (error) {
        // The workers, which create the group, wait for the resend. A job that is added twice keeps its origin.
        const open =
          isMissingTopic(error) || isMissingGroup(error)
            ? []
            : ofId.filter((it) => !this.sent.has(it.position));
        for (const { position, record } of open) {
          this.#fail(position, error, `cannot tell whether ${record.topic} still has a resent job`);
        }
      }
    };
    const byId = Map.groupBy(resent, ({ record }) => `${record.topic} ${record.recordId}`);
    await Promise.all(byId.values().map(look));
    return rows.filter(({ position }) => !this.sent.has(position) && !this.failed.has(position));
  }

  async #send(rows: readonly OutgoingRow[]): Promise<void> {
    const { failed, sent } = await this.#parts.sender.send(rows);
    for (const { position } of sent) {
      this.sent.add(position);
    }
    for (const [row, error] of failed) {
      const [prefix, effect] = isRefusedJob(row, error)
        ? [REFUSED_JOB, "lets the other jobs of its key pass"]
        : ["", "holds back the later rows of its key"];
      this.#fail(
        row.position,
        error,
        `cannot send a row to ${row.record.topic}, and ${effect}`,
        prefix,
      );
    }
  }

  async #follow(rows: readonly FollowRow[]): Promise<void> {
    if (rows.length === 0) {
      return;
    }
    const { client, unsentJobs } = this.#parts;
    const unsent = Map.groupBy(
      (await unsentJobs(rows)).filter(({ position }) => !this.sent.has(position)),
      ({ id, topic }) => `${topic} ${id}`,
    );
    const jobs = new RowJobs(client);
    const call = async (row: FollowRow, name: string): Promise<void> => {
      const { jobId, note, position, topic } = row;
      const ahead = unsent.get(name)?.find((it) => BigInt(it.position) < BigInt(position));
      if (ahead !== undefined) {
        throw new Error(`the row of its job, at position ${ahead.position}, is unsent`);
      }
      const refusal = await jobs.follow(row);
      if (refusal !== undefined) {
        const message = `the outbox's relay has dropped a notification that its job in ${topic} cannot get`;
        // Unlike a failure, it does not come again, so each one is logged.
        const { logger } = Client.clusterOf(client).runtime;
        logger.warn({ position, jobId, name: note?.name, error: refusal }, message);
      }
    };
    const chains = Map.groupBy(rows, ({ jobId, topic }) => `${topic} ${JSON.stringify(jobId)}`);
    await Promise.all(
      Array.from(chains, async ([name, chain]) => {
        for (const row of chain) {
          try {
            await call(row, name);
          } catch (error) {
            return this.#fail(
              row.position,
              error,
              `cannot notify or remove a job of ${row.topic} yet`,
            );
          }
          this.sent.add(row.position);
        }
      }),
    );
  }

  #fail(position: string, error: unknown, problem: string, prefix = ""): void {
    // A close has ended the call, and the next relay need not wait for a backoff.
    if (!this.#parts.client.isClosed) {
      this.failed.set(position, prefix + reasonOf(error));
      this.#parts.warn(`the outbox's relay ${problem}`, error, { position });
    }
  }
}
