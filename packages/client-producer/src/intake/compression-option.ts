// The option `compression` of a transaction and of a transactional run.

import type { Warn } from "@millrace/client-core/internal";
import type { CompressionCodec, Compute } from "@millrace/runtime";

/** Earlier releases ignored the option, so a value that is no codec of this platform only warns. */
export function codecOf(
  given: unknown,
  { codecs }: Pick<Compute, "codecs">,
  warn: Warn,
): CompressionCodec {
  const codec = given === undefined ? "none" : codecs.find((name) => name === given);
  if (codec === undefined) {
    warn(`compression: expected one of ${codecs.join(", ")}`);
  }
  return codec ?? "none";
}
