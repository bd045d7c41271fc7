// Checks the positions of a restored task against the histories of its inputs.

import type { ClusterClient } from "@millrace/client-core";
import type { AbortSignalLike } from "@millrace/runtime";
import { checkPosition, FIRST_STAMP } from "../application/positions.js";
import type { TaskInput } from "../task/task-input.js";
import { tornState } from "../task/torn-state.js";

export interface InputCheck {
  readonly application: string;
  readonly partition: number;
  /** The checkpoint is older than every restore and promotion, although it may lack stamps. */
  readonly isInherited: boolean;
  readonly signal: AbortSignalLike;
}

/**
 * Gives the input the stamp and the leader epoch that its position has in this cluster. A stream
 * that lost records in an unclean election continues at the fork, as a running consumer does.
 * @throws MillraceError `OFFSET_OUT_OF_RANGE` if the state holds records that the input has lost
 */
export async function checkInput(
  client: ClusterClient,
  input: TaskInput,
  { application, isInherited, partition, signal }: InputCheck,
): Promise<void> {
  const { role, topic } = input.definition;
  const { leaderEpoch, position: offset } = input;
  const stamp = input.stamp ?? (isInherited ? FIRST_STAMP : undefined);
  const kept = { offset, leaderEpoch, stamp };
  const checked = await checkPosition(client, { topic, partition }, kept, signal);
  if (checked !== undefined && checked.offset < offset) {
    const problem = `${topic}-${partition} has lost the processed records from offset ${checked.offset} to ${offset - 1}`;
    if (role !== "stream" || checked.stamp !== stamp) {
      throw tornState(application, problem);
    }
    const fields = { application, topic, partition, offset: checked.offset };
    client.runtime.logger.warn(fields, `${problem}; the task continues at the fork`);
    input.position = checked.offset;
  }
  input.stamp = checked?.stamp;
  input.leaderEpoch = checked?.leaderEpoch ?? -1;
}
