// The advice for a data directory that a broker cannot use.

/**
 * An old copy of one broker's files lacks records that it has acknowledged, so a cluster's member
 * starts empty instead.
 */
export const START_EMPTY =
  "If other brokers run and have all partitions, so that `millrace cluster health` shows none as offline, move this directory aside and start on an empty data directory: they refill it";
