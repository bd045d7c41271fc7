import { madeFor, type RecordInput } from "@millrace/protocol";

type Headers = NonNullable<RecordInput["headers"]>;

/** Returns headers that a producer stores whole, as Kafka's clients do with a forwarded list. */
export const unfiltered = (headers: Headers): Headers =>
  headers.map((header) => madeFor("send", header));
