/** Returns a count with its noun: `1 record`, `2,000 records`. */
export const counted = (count: number, noun: string): string =>
  `${Math.round(count).toLocaleString("en-US")} ${noun}${count === 1 ? "" : "s"}`;
