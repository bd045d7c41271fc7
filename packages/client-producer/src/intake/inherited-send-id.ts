// A record that is sent to its own topic again is a new one, although it has the headers of the old.

import {
  firstRecordIn,
  type RecordHeader,
  type RecordInput,
  SEND_ID_HEADER,
  sendIdIn,
} from "@millrace/protocol";

type Headers = NonNullable<RecordInput["headers"]>;

/** The headers of a record that was read are bytes. */
const isRead = (header: Headers[number]): header is RecordHeader =>
  typeof header.value !== "string";

/** Drops a send id that would count for the new record. A replay keeps that of its first record. */
export function withoutInheritedSendId(headers: Headers, topic: string): Headers {
  if (!headers.some((header) => header.key === SEND_ID_HEADER && isRead(header))) {
    return headers;
  }
  const read = headers.filter(isRead);
  return sendIdIn(read, topic) === undefined || firstRecordIn(read, topic) !== undefined
    ? headers
    : headers.filter((header) => header.key !== SEND_ID_HEADER || !isRead(header));
}
