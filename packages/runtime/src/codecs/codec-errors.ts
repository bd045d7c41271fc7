// The two ways in which compressed bytes are refused, said alike by every codec.

import { ComputeError } from "../compute.js";
import { BAD_DISTANCE, TRUNCATED } from "./kernels/layout.js";

export const tooLarge = (maxBytes: number): ComputeError =>
  new ComputeError("TOO_LARGE", `the decompressed bytes exceed ${maxBytes}`);

export const malformed = (problem: string, cause?: unknown): ComputeError =>
  new ComputeError("MALFORMED", problem, cause === undefined ? {} : { cause });

/** Explains the negative result of a kernel that decompressed `block`. */
export function kernelFailure(block: string, result: number): ComputeError {
  switch (result) {
    case TRUNCATED:
      return malformed(`the last element of ${block} does not fit into it`);
    case BAD_DISTANCE:
      return malformed(`a match of ${block} has no distance or reaches back too far`);
    default:
      return malformed(`the content of ${block} is longer than it may be`);
  }
}
