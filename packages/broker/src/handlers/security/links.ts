// Creates signed links, for the native protocol and for HTTP.

import type { Needs } from "../../broker-services.js";
import { topicResource } from "../../requests/authorization.js";
import type { Call } from "../../requests/operation.js";
import { type LinkRequest, type SignedLink, signLink } from "../../security/signed-links.js";
import type { NativeOperation } from "../base/handler.js";
import { topicNamed } from "../base/topic-named.js";

type Services = Needs<"controller" | "freshMetadata" | "runtime">;

export const createLink: NativeOperation<"createLink", Services> = {
  authorize: { topic: "read" },
  // Each visitor of a site gets a link, so entries would push the changes out of the audit log.
  audit: "none",
  quota: "time",
  handle: async (broker, request, call) => ({ body: await linkFor(broker, request, call) }),
};

/** Signs a link for what the caller may read. */
export async function linkFor(
  broker: Services,
  request: LinkRequest,
  { access, caller }: Call,
): Promise<SignedLink> {
  const { keys, topic } = request;
  if (keys === undefined || !access.may("describe", "topic", topic)) {
    access.demand([topicResource(topic)]);
  }
  const { topicId } = await topicNamed(broker, topic);
  const problem = keys?.map((key) => access.keyProblem(topicId, key)).find(Boolean);
  if (problem !== undefined) {
    throw problem;
  }
  return signLink(broker, caller.credentials.user, request);
}
