// The control headers that decide what becomes of one record. An append inherits none of them, because
// they could hide an event of its key, or drop a later one.

import * as names from "./control-headers.js";

const steering: ReadonlySet<string> = new Set([
  names.APPEND_ID_HEADER,
  names.APPEND_MARK_HEADER,
  names.EXPIRY_HEADER,
  names.JOB_ERROR_HEADER,
  names.JOB_FOLLOWS_HEADER,
  names.JOB_KEY_HEADER,
  names.JOB_RUN_HEADER,
  names.JOB_RECORD_HEADER,
  names.JOB_TOKEN_HEADER,
  names.MAX_DELAY_HEADER,
  names.PLACED_BY_KEY_HEADER,
  names.REPLAY_FIRST_HEADER,
  names.REPLAY_ORIGIN_HEADER,
  names.REPLAY_REQUEST_HEADER,
  names.REPLAY_SEAL_HEADER,
  names.REPLAY_TARGET_HEADER,
  names.SEND_ID_HEADER,
  names.TTL_HEADER,
]);

/** A record id stays, because its writer marks it as a copy, which steers nothing. */
export const withoutSteering = <Header extends { readonly key: string }>(
  headers: readonly Header[],
): Header[] => headers.filter(({ key }) => !steering.has(key));
