// The option `compression` of a transaction and of a transactional run.

import { oneOf } from "@millrace/client-core";
import type { CompressionCodec, Compute } from "@millrace/runtime";

/** @throws MillraceError `INVALID_CONFIG_VALUE` for a value that is no codec of this platform */
export const codecOf = (given: unknown, { codecs }: Pick<Compute, "codecs">): CompressionCodec =>
  given === undefined ? "none" : oneOf(...codecs)(given as CompressionCodec, "compression");
