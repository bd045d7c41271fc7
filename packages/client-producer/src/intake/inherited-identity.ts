// A record that is sent to its own topic again is a new one, although it has the headers of the old.

import {
  firstRecordIn,
  isIssuedFirstRecord,
  JOB_FOLLOWS_HEADER,
  REPLAY_FIRST_HEADER,
  type RecordHeader,
  type RecordInput,
  SEND_ID_HEADER,
  sendIdIn,
} from "@millrace/protocol";

type Header = NonNullable<RecordInput["headers"]>[number];

/** The headers of a record that was read are bytes. */
const isReadIdentity = (header: Header): header is RecordHeader =>
  (header.key === SEND_ID_HEADER ||
    header.key === REPLAY_FIRST_HEADER ||
    header.key === JOB_FOLLOWS_HEADER) &&
  typeof header.value !== "string";

/** Drops the headers that would give the new record the old one's identity. A replay keeps them. */
export function withoutInheritedIdentity(
  headers: readonly Header[],
  topic: string,
): readonly Header[] {
  if (!headers.some(isReadIdentity) || headers.some(isIssuedFirstRecord)) {
    return headers;
  }
  const read = headers.filter(isReadIdentity);
  return (sendIdIn(read, topic) ?? firstRecordIn(read, topic)) === undefined
    ? headers
    : headers.filter((header) => !isReadIdentity(header));
}
