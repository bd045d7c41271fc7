// Reads and sends records, over the page's connections. Loaded with the first view that does: it is
// half of the client.

import { Consumer, readDeadLetters } from "@millrace/client-consumer";
import { type Millrace, Producer } from "millrace";
import type { RecordSource } from "../records/read-ranges.js";
import { cluster } from "./cluster.js";

export {
  countOf,
  describeReplay,
  heldNotes,
  jobIdOfLetter,
  type LetterOutcome,
  refusalIn,
  settleLetters,
} from "@millrace/client-consumer";

/** One for each login. */
const producers = new WeakMap<object, Producer>();

export const client: Pick<Millrace, "deadLetters"> & RecordSource = {
  consumer: (options) =>
    new Consumer({ ...options, onExpired: "deliver", onReplay: "deliver", client: cluster() }),
  deadLetters: (topic) => readDeadLetters(cluster(), topic),
};

export function sharedProducer(): Producer {
  const present = cluster();
  const producer = producers.get(present) ?? new Producer({ client: present, compressToFit: true });
  producers.set(present, producer);
  return producer;
}
