// The roles of topics: an operator's decision, and a client's declaration.

import { isMillraceError, type RequestOf, reasonOf } from "@millrace/protocol";
import { type AdminContext, type CallOptions, call } from "../calls/call.js";

const ALTER_TIMEOUT_MS = 30_000;
const DECLARE_TIMEOUT_MS = 5_000;

export async function alterTopicRole(
  client: AdminContext["client"],
  request: RequestOf<"alterTopicRole">,
  options: CallOptions,
): Promise<void> {
  await call({ client, timeoutMs: ALTER_TIMEOUT_MS }, options, (attempt) =>
    client.request("any", "alterTopicRole", request, attempt),
  );
}

/** Never rejects, because the topic works without its role. A missing right shows at the first write. */
export async function declareTopicRole(
  client: AdminContext["client"],
  request: RequestOf<"declareTopicRole">,
): Promise<void> {
  try {
    await call({ client, timeoutMs: DECLARE_TIMEOUT_MS }, {}, (attempt) =>
      client.request("any", "declareTopicRole", request, attempt),
    );
  } catch (error) {
    const quiet = ["CLOSED", "TOPIC_AUTHORIZATION_FAILED", "UNSUPPORTED_VERSION"];
    if (!isMillraceError(error) || !quiet.includes(error.code)) {
      const fields = { topic: request.topic, error: reasonOf(error) };
      client.runtime.logger.warn(
        fields,
        "the role of a topic could not be recorded; millrace topics role shows and sets it",
      );
    }
  }
}
