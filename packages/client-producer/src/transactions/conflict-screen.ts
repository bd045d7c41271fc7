// One conflict rolls back all writes of a commit. So while conflicts occur, the leaders check the
// appends before anything is written. That costs a round trip, but no sync.

import { errorFromItem } from "@millrace/client-core";
import type { ClusterPort } from "../cluster-port.js";
import { type Failure, isConflict } from "./blame.js";
import { conditionsOf, hasExpectation } from "./key-appends.js";
import type { StoreOptions } from "./store-options.js";
import type { PartitionRecords, Write } from "./transaction-batches.js";

/** The checks end after this many commits in a row without a conflict. */
const SCREENED_COMMITS = 8;

export class ConflictScreen {
  readonly #client: ClusterPort;
  readonly #screened = new WeakSet<Write>();
  #commitsLeft = 0;

  constructor(client: ClusterPort) {
    this.#client = client;
  }

  /** A leader that names its conflicts can also check without writing. */
  note(failures: readonly Failure[]): void {
    if (failures.some((failure) => failure.isExact && isConflict(failure))) {
      this.#commitsLeft = SCREENED_COMMITS;
    }
  }

  isWorthwhile(writes: readonly Write[]): boolean {
    return (
      this.#commitsLeft > 0 &&
      writes.length > 1 &&
      writes.some((write) => !this.#screened.has(write) && write.some(hasExpectation))
    );
  }

  /** Resolves to the conflicts and the repeats. Any other failure is left to the commit itself. */
  async check(
    writes: readonly Write[],
    placed: readonly PartitionRecords[],
    options: StoreOptions,
  ): Promise<Failure[]> {
    this.#commitsLeft -= 1;
    for (const write of writes) {
      this.#screened.add(write);
    }
    const found = await Promise.all(placed.map((each) => this.#ask(each, options).catch(() => [])));
    return found.flat().filter(isConflict);
  }

  async #ask(
    { partition, records, topic }: PartitionRecords,
    { signal, timeoutMs }: StoreOptions,
  ): Promise<Failure[]> {
    const conditions = conditionsOf(records, records);
    if (conditions === undefined) {
      return [];
    }
    const { name, partitions, topicId } = topic;
    const leader = { nodeId: partitions[partition]?.leaderId ?? -1 };
    const request = {
      topicId,
      partition,
      timeoutMs,
      deduplicate: false,
      isDryRun: true,
      ...conditions.fields,
    };
    const { body } = await this.#client.request(leader, "produceExpecting", request, {
      records: [],
      signal,
      timeoutMs,
    });
    const [entry] = body.response.partitions;
    const causes = conditions.causesIn(body, this.#client.runtime.logger);
    return entry && causes
      ? [{ error: errorFromItem(entry, { topic: name, partition }), ...causes }]
      : [];
  }
}
