// The usual names of dead-letter topics. A consumer may give its topic any other name.

const WORD = "(?:dead|dlq|dlt)";
const matches = (pattern: string, text: string): boolean => new RegExp(pattern, "i").test(text);

/** Whether the name has one of the usual words, as `orders-dead` and `deadLetters` have. */
export const isLikelyLetterTopic = (name: string): boolean => matches(WORD, name);

/** Whether the name ends with such a word, as the rule in `alerts.yml` expects. */
export const hasLetterSuffix = (name: string): boolean => matches(`[._-]${WORD}$`, name);

/**
 * Whether a dead-letter topic is named after the source, as `orders-dead`, `orders-dead-billing`,
 * `orders.DLT` and `dlq.orders` are after `orders`. The ACLs decide who may write under that name.
 */
export const isNamedAfter = (name: string, source: string): boolean =>
  (name.startsWith(source) && matches(`^[._-]${WORD}(?:$|[._-])`, name.slice(source.length))) ||
  (name.endsWith(source) && matches(`^${WORD}[._-]$`, name.slice(0, name.length - source.length)));
