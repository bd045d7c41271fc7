// Reads and sends records, over the page's connections. Loaded with the first view that does: it is
// half of the client.

import { Consumer } from "@millrace/client-consumer";
import { Producer } from "millrace";
import type { RecordSource } from "../records/read-ranges.js";
import { cluster } from "./cluster.js";

export {
  countCauses,
  countOf,
  describeReplay,
  heldNotes,
  jobIdOfLetter,
  type LetterCause,
  type LetterFilter,
  type LetterOutcome,
  listLetters,
  refusalIn,
  type Settled,
  settleFailedJobs,
  settleLetters,
} from "@millrace/client-consumer";

/** One for each login. */
const producers = new WeakMap<object, Producer>();

export const client: RecordSource = {
  consumer: (options) =>
    new Consumer({ ...options, onExpired: "deliver", onReplay: "deliver", client: cluster() }),
};

export function sharedProducer(): Producer {
  const present = cluster();
  const producer = producers.get(present) ?? new Producer({ client: present, compressToFit: true });
  producers.set(present, producer);
  return producer;
}
