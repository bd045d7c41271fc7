// How Kafka's clients log in: they choose a mechanism, then SaslAuthenticate carries its messages.
// The users are those of all clients.

import { errorCode, MillraceError } from "@millrace/protocol";
import { machineTime } from "@millrace/runtime";
import type { Needs } from "../../broker-services.js";
import type { Credentials } from "../../handlers/base/handler.js";
import { type LoginStep, lifetimeOf } from "../../security/login.js";
import { problemOf } from "../translation/errors.js";
import type { KafkaOperation } from "../translation/handler.js";

type Services = Needs<"logins" | "runtime">;

/** After version 0 of the handshake the mechanism's messages follow without a header. */
const WRAPS_TOKENS_FROM = 1;

/** Runs the next step of the connection's login. @throws MillraceError when the login fails */
export async function loginStep(credentials: Credentials, token: Uint8Array): Promise<LoginStep> {
  const { login } = credentials;
  const [mechanism] = login?.mechanisms ?? [];
  if (login === undefined || mechanism === undefined) {
    throw new MillraceError("ILLEGAL_SASL_STATE", "choose a mechanism first");
  }
  const step = await login.step(mechanism, token);
  if (step.user !== undefined) {
    credentials.becomeUser(step.user);
  }
  return step;
}

export const saslHandshake: KafkaOperation<"saslHandshake", Services> = {
  authorize: { callers: "anyone" },
  audit: "none",
  quota: "exempt",
  handle(broker, { mechanism }, call) {
    const mechanisms = broker.logins.mechanismsFor(call.caller);
    if (!mechanisms.includes(mechanism)) {
      const offered = mechanisms.join(" or ");
      call.logRefusal(`this connection cannot log in by ${mechanism}: give the client ${offered}`);
      return { errorCode: errorCode("UNSUPPORTED_SASL_MECHANISM"), mechanisms };
    }
    call.caller.credentials.login = broker.logins.begin(call.caller, [mechanism]);
    if (call.version < WRAPS_TOKENS_FROM) {
      call.expectBareTokens();
    }
    return { errorCode: 0, mechanisms };
  },
  refuse: (_, problem) => ({ errorCode: problem.errorCode, mechanisms: [] }),
};

export const saslAuthenticate: KafkaOperation<"saslAuthenticate", Services> = {
  authorize: { callers: "anyone" },
  audit: "none",
  quota: "exempt",
  async handle(broker, { authBytes }, call) {
    try {
      const step = await loginStep(call.caller.credentials, authBytes);
      const answer = { errorCode: 0, errorMessage: null, authBytes: step.authBytes };
      if (step.user === undefined) {
        return answer;
      }
      const nowMs = machineTime(broker.runtime.clock);
      return { ...answer, sessionLifetimeMs: lifetimeOf(step.user, nowMs) };
    } catch (error) {
      const problem = problemOf(error);
      // In a later turn, so that the client gets the response first.
      const { clock } = broker.runtime;
      call.whenSent(() => clock.defer(() => call.disconnect(problem.errorMessage)));
      return { ...problem, authBytes: new Uint8Array(0) };
    }
  },
  refuse: (_, problem) => ({ ...problem, authBytes: new Uint8Array(0) }),
};
