// Lets a handler's wrapper store a job's result elsewhere, and return it in a later delivery.

import type { Serde } from "../typed/serde.js";

const RESULT_SERDE = Symbol("result serde");

/** A handler's return value that its queue's `result` has encoded already. */
export class EncodedResult {
  readonly bytes: Uint8Array | null;

  constructor(bytes: Uint8Array | null) {
    this.bytes = bytes;
  }
}

export function setResultSerde(job: object, serde: Pick<Serde<never, unknown>, "serialize">): void {
  Object.defineProperty(job, RESULT_SERDE, { value: serde });
}

/** Returns undefined unless this is a job of a queue with results. */
export const resultSerdeOf = (
  job: object,
): Pick<Serde<unknown, unknown>, "serialize"> | undefined => Reflect.get(job, RESULT_SERDE);
