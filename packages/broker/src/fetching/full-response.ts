// The rule that ends a response early, for consumers and followers alike.

/**
 * A response is full when this many partitions had no batch that fits into its rest. Each further
 * try could cost a disk read.
 */
export const MISFITS_MAX = 4;
