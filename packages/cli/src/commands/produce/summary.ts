// The summary that `produce` prints at its end.

import { formatMoment } from "@millrace/client-core";
import { pasteable } from "@millrace/protocol";
import { counted } from "@millrace/runtime";
import type { CommandContext } from "../../context.js";
import { jsonLine } from "../../terminal/json.js";
import { formatCount, formatMs } from "../../terminal/numbers.js";
import type { TimeOptions } from "./record-times.js";

export interface ProduceResult {
  readonly topic: string;
  readonly acknowledged: number;
  readonly duplicates?: number;
  /** The delayed records whose ids the broker could not check. */
  readonly unchecked?: number;
  readonly failed?: number;
  readonly perPartition: ReadonlyMap<number, number>;
  readonly seconds: number;
}

export function printSummary(
  context: CommandContext,
  result: ProduceResult,
  options: TimeOptions & {
    readonly json?: boolean;
    readonly recordId?: string;
    readonly acks?: number | string;
  },
): void {
  const { terminal } = context;
  const { acknowledged, duplicates = 0, failed = 0, perPartition, seconds, topic } = result;
  const { unchecked = 0 } = result;
  if (options.json) {
    const partitions = Object.fromEntries(perPartition);
    const rounded = Number(seconds.toFixed(3));
    const ofIds = options.recordId !== undefined && {
      duplicates,
      ...(unchecked > 0 && { unchecked }),
    };
    terminal.out(
      jsonLine({ topic, records: acknowledged, failed, ...ofIds, seconds: rounded, partitions }),
    );
    return;
  }
  if (context.signal.aborted && terminal.showsProgress) {
    // The terminal shows ^C.
    terminal.note("");
  }
  const rate = formatCount(acknowledged / Math.max(seconds, 0.001));
  const where = perPartition.size === 0 ? "" : `, in ${counted(perPartition.size, "partition")}`;
  const losses = failed === 0 ? "" : `; ${formatCount(failed)} failed`;
  const repeats = duplicates === 0 ? "" : `; ${counted(duplicates, "duplicate")} not stored again`;
  const doubts = unchecked === 0 ? "" : `; ${counted(unchecked, "id")} not checked`;
  const outcome = options.acks === 0 ? "sent without acknowledgement" : "acknowledged";
  terminal.note(
    `${counted(acknowledged, "record")} ${outcome} in ${formatMs(seconds * 1000)} (${rate}/s)${where}${repeats}${doubts}${losses}`,
  );
  const { delay = 0, deliverAt } = options;
  if (acknowledged > 0 && deliverAt !== undefined && deliverAt <= Date.now()) {
    terminal.note(`${formatMoment(deliverAt)} has passed, so delivery is immediate.`);
  } else if (acknowledged > 0 && (delay > 0 || deliverAt !== undefined)) {
    terminal.note(
      `Delivery is delayed. For the times and ids: ${pasteable`millrace scheduled list ${topic}`}`,
    );
  }
}
