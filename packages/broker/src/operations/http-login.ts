// Plain HTTP where clients have to log in. Metrics name topics and groups: they are for users, who
// say who they are by HTTP's own means (RFC 7617), as Prometheus can. The health probes stay open,
// without names.

import { fromBase64 } from "@millrace/client-core";
import { isMillraceError } from "@millrace/protocol";
import type { HttpRequest, HttpResponse } from "@millrace/runtime";
import type { Callers } from "../security/access.js";
import type { Logins } from "../security/logins.js";
import type { Health } from "./health.js";

const isMetrics = ({ path }: HttpRequest): boolean => path.split("?")[0] === "/metrics";
/** 127.0.0.0/8 and ::1 never leave a machine. */
const isFromHere = ({ remoteAddress }: HttpRequest): boolean =>
  remoteAddress === "::1" || /^(::ffff:)?127\./.test(remoteAddress);

export interface HttpGuards {
  readonly logins: Pick<Logins, "byPassword">;
  readonly callers: Callers;
}

/** Metrics need the right to look at the cluster. */
const lookProblem = (callers: Callers, user?: { readonly name: string }) =>
  callers
    .access({ isNode: false, credentials: { user } }, { cluster: "describe" })
    .problem("cluster", "");

/** Whether a client that has not logged in may see them. */
export const isOpenToAll = ({ callers }: HttpGuards): boolean => lookProblem(callers) === undefined;

/** Undefined: the request is answered. */
export async function loginProblem(
  request: HttpRequest,
  { callers, logins }: HttpGuards,
): Promise<HttpResponse | undefined> {
  if (!isMetrics(request)) {
    return undefined;
  }
  if (request.isEncrypted !== true && !isFromHere(request)) {
    return { status: 403, body: "metrics are for users, who log in over https://\n" };
  }
  const [, given = ""] =
    /^Basic +([A-Za-z0-9+/=]+)$/i.exec(request.headers["authorization"] ?? "") ?? [];
  try {
    const { remoteAddress } = request;
    const visitor = { remoteAddress: `${remoteAddress}:0` };
    const problem = lookProblem(callers, await logins.byPassword(plainMessage(given), visitor));
    return problem && { status: 403, body: `${problem.reason}\n` };
  } catch (error) {
    if (isMillraceError(error) && error.code === "THROTTLING_QUOTA_EXCEEDED") {
      // The password may be right.
      return { status: 429, headers: { "retry-after": "60" }, body: `${error.reason}\n` };
    }
    return {
      status: 401,
      headers: { "www-authenticate": 'Basic realm="millrace", charset="UTF-8"' },
      body: "metrics are for users: give a name and a password\n",
    };
  }
}

/** `name:password` as the message of PLAIN. */
function plainMessage(given: string): Uint8Array {
  const bytes = fromBase64(given);
  const colon = bytes.indexOf(0x3a);
  return Uint8Array.of(0, ...bytes.subarray(0, colon), 0, ...bytes.subarray(colon + 1));
}

/** Returns the health without names, for unauthenticated clients. */
export const withoutNames = (health: Health): Health => ({
  ...health,
  quarantined: health.quarantined.map(() => "a partition"),
  uncleanable: health.uncleanable.map(() => "a partition"),
  stalls: (health.stalls ?? []).map(() => "an operation"),
});
