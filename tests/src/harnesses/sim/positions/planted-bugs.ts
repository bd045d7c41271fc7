// One bug for each kind of kept position: it is stored, or checked, without its history.

import { Consumer, type SavedPosition } from "@millrace/client-consumer";
import { ClusterClient } from "@millrace/client-core";
import { type CommitRequest, GroupCoordinator } from "@millrace/groups";
import {
  type ApiName,
  DEAD_LETTER_MARKS_PREFIX,
  deadLetterHeaders,
  Letter,
  type RequestOf,
} from "@millrace/protocol";

/** Plants the bug, and returns the function that removes it. */
export type Bug = () => () => void;

const ENDLESS_EPOCH = 1_000_000;

export const wrapping =
  (
    prototype: object,
    method: string,
    wrap: (args: unknown[], call: (args: unknown[]) => unknown, self: unknown) => unknown,
  ): Bug =>
  () => {
    const original = Reflect.get(prototype, method);
    Reflect.set(prototype, method, function (this: unknown, ...args: unknown[]) {
      return wrap(args, (changed) => Reflect.apply(original, this, changed), this);
    });
    return () => void Reflect.set(prototype, method, original);
  };

export const changing = (
  prototype: object,
  method: string,
  change: (args: unknown[]) => unknown[],
): Bug => wrapping(prototype, method, (args, call) => call(change(args)));

const sending = <Name extends ApiName>(
  name: Name,
  change: (body: RequestOf<Name>) => RequestOf<Name>,
): Bug =>
  changing(ClusterClient.prototype, "request", (args) =>
    args[1] === name ? args.with(2, change(args[2] as RequestOf<Name>)) : args,
  );

const storingBare = (prefix: string): Bug =>
  changing(GroupCoordinator.prototype, "commit", (args) => {
    const request = args[0] as CommitRequest;
    return request.groupId.startsWith(prefix)
      ? args.with(0, { ...request, history: undefined })
      : args;
  });

export const bugs: Readonly<Record<string, Bug>> = {
  "commits-a-later-epoch": sending("offsetCommit", (body) => ({
    ...body,
    partitions: body.partitions.map((it) =>
      it.leaderEpoch < 0 ? it : { ...it, leaderEpoch: ENDLESS_EPOCH },
    ),
  })),
  "stamps-no-reset": storingBare("readers"),
  "stamps-no-marks": storingBare(DEAD_LETTER_MARKS_PREFIX),
  "gives-a-queue-a-later-epoch": changing(GroupCoordinator.prototype, "queueState", (args) =>
    args.with(0, { ...(args[0] as object), leaderEpoch: ENDLESS_EPOCH }),
  ),
  "saves-bare-offsets": wrapping(Consumer.prototype, "processedPositions", (args, call) =>
    (call(args) as SavedPosition[]).map(({ leaderEpoch, stamp, ...bare }) => bare),
  ),
  "checks-no-origin": wrapping(Letter.prototype, "number", (args, call) =>
    args[0] === deadLetterHeaders.recordTimestamp ? Number.NaN : call(args),
  ),
};
