// How an operation declares its permissions, and the declarations that several operations share.

import type { Needs } from "../broker-services.js";
import type { Operations, Resource } from "../security/access.js";

/** The ACL operation that a request needs on each type of resource that it touches. */
export interface Authorization<Request> extends Operations {
  /**
   * `"anyone"` admits callers before their login, and `"nodes"` only the cluster's nodes. By
   * default a caller must have logged in, if the broker requires logins.
   */
  readonly callers?: "anyone" | "nodes";
  /**
   * Returns the resources that `execute` checks before any work; one refusal fails the whole
   * request. Without it the handler checks each topic or group, or filters its response.
   */
  readonly whole?: (request: Request) => readonly Resource[];
}

export const topicResource = (name: string): Resource => ({ type: "topic", name });
export const groupResource = (name: string): Resource => ({ type: "group", name });
export const transactionResource = (name: string): Resource => ({ type: "transactionalId", name });
export const clusterResource: Resource = { type: "cluster", name: "" };

export const namedTopic = ({ name }: { readonly name: string }): Resource => topicResource(name);
export const ofGroup = ({ groupId }: { readonly groupId: string }): readonly Resource[] => [
  groupResource(groupId),
];

/** Requires one ACL operation on the cluster. */
export const onCluster = (
  operation: NonNullable<Operations["cluster"]>,
): Authorization<unknown> => ({ cluster: operation, whole: () => [clusterResource] });

/**
 * Catches up if a topic's id is unknown, and returns undefined otherwise. Another broker may just have
 * created the topic, and its ACLs cannot be applied without its name.
 */
export function resolveTopicIds(
  { controller, freshMetadata }: Needs<"controller" | "freshMetadata">,
  resources: readonly Resource[],
): Promise<void> | undefined {
  const isMissing = (): boolean =>
    resources.some((it) => "topicId" in it && !controller.image.topicsById.has(it.topicId));
  return isMissing() ? freshMetadata.resolveTopic(isMissing) : undefined;
}
