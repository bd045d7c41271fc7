// Tells a queue from an ordinary group.

import { errorFromItem } from "@millrace/client-core";
import { GROUP_ID_LENGTH_MAX, type ResponseOf } from "@millrace/protocol";
import type { QueueBroker } from "../../services.js";
import { askNode } from "./peer-requests.js";

export type GroupKind = ResponseOf<"listLetters">["letters"][number]["groupKind"];

/** Asks the group's coordinator. */
export async function groupKindOf(broker: QueueBroker, groupId: string): Promise<GroupKind> {
  if (groupId === "" || groupId.length > GROUP_ID_LENGTH_MAX) {
    return "gone";
  }
  const coordinator = await broker.groups.locate(groupId);
  const request = { groupIds: [groupId] };
  const [group] = (await askNode(broker, coordinator, "consumerGroupDescribe", request)).groups;
  const error = group?.errorCode ? errorFromItem(group) : undefined;
  if (error !== undefined && !/^GROUP_ID_NOT_FOUND$|^INVALID_/.test(error.code)) {
    throw error;
  }
  return error ? "gone" : group?.type === "share" ? "queue" : "group";
}
