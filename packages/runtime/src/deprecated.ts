// Support for the deprecated names of this package.

/**
 * The frame limit of `DialOptions` or `ListenLimits`, given as `maxFrameBytes` or
 * `maxMessageBytes`.
 */
export function frameLimitOf(options: {
  readonly maxFrameBytes?: number;
  readonly maxMessageBytes?: number;
}): number {
  const limit = options.maxFrameBytes ?? options.maxMessageBytes;
  if (limit === undefined) {
    throw new TypeError("cannot dial or listen without a frame limit: set maxFrameBytes");
  }
  return limit;
}
