// The native operations on keys. The reads check each key, so a token with `readKeys` may use them.

import { MillraceError, NO_VERSION, versionProblem } from "@millrace/protocol";
import { type ForwardServices, forwarded } from "../../handlers/base/forwarded.js";
import type { NativeOperation } from "../../handlers/base/handler.js";
import { type AppendServices, appendAll } from "./appends/append-request.js";
import { appendInTransaction } from "./appends/transactional-append.js";
import { readCommitted } from "./key-reading.js";
import type { KeySessions } from "./live/key-sessions.js";
import { confirmLeader, targetOf } from "./log/key-target.js";
import { type CheckServices, checkPart } from "./placement-check.js";

type Services = AppendServices &
  ForwardServices &
  CheckServices & { readonly keySessions: KeySessions };

export const readKey: NativeOperation<"readKey", Services> = {
  authorize: { topic: "read" },
  audit: "none",
  quota: "fetch",
  async handle(broker, request, { access, caller }) {
    const { key, topicId } = request;
    const forbidden = access.keyProblem(topicId, key);
    if (forbidden !== undefined) {
      throw forbidden;
    }
    for (const name of ["after", "before"] as const) {
      const problem = versionProblem(request[name] ?? NO_VERSION, key);
      if (problem !== undefined) {
        throw new MillraceError("INVALID_REQUEST", `${name}: ${problem}`);
      }
    }
    const target = await targetOf(broker, topicId, key);
    await confirmLeader(broker, target.log);
    broker.keyFigures.reads += 1;
    return await readCommitted(target, request, caller);
  },
};

export const appendKeys: NativeOperation<"appendKeys", Services> = {
  authorize: { topic: "write" },
  audit: "none",
  quota: "produce",
  handle: appendAll,
};

export const forwardAppend: NativeOperation<"forwardAppend", Services> = forwarded<
  "appendKeys",
  Services
>("appendKeys", appendKeys);

export const produceExpecting: NativeOperation<"produceExpecting", Services> = {
  authorize: { topic: "write" },
  audit: "none",
  quota: "produce",
  handle: appendInTransaction,
};

export const fetchKeys: NativeOperation<"fetchKeys", Services> = {
  authorize: { topic: "read" },
  audit: "none",
  quota: "fetch",
  handle: (broker, request, call) => broker.keySessions.fetch(request, call),
};

export const checkKeys: NativeOperation<"checkKeys", Services> = {
  authorize: { callers: "nodes" },
  audit: "none",
  quota: "exempt",
  handle: async (broker, request) => ({ body: await checkPart(broker, request) }),
};
