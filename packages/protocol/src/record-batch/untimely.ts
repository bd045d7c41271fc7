// Explains the refusal of a timestamp, whose usual cause is a wrong clock.

import { describeSkew } from "@millrace/runtime";

/** @param boundMs the latest or the earliest timestamp that the topic takes now */
export function untimelyText(timestamp: number, boundMs: number): string {
  const [limit, sender, broker] =
    timestamp > boundMs ? ["after", "ahead", "behind"] : ["before", "behind", "ahead"];
  return `${timestamp} is ${describeSkew(timestamp - boundMs)} what the broker's clock and message.timestamp.${limit}.max.ms allow; unless the sender has chosen that time, the sender's clock is ${sender} or the broker's is ${broker}`;
}

export function tooOldText(index: number, timestamp: number, boundMs: number): string {
  const cause = timestamp < 0 ? "" : `: ${untimelyText(timestamp, boundMs)}`;
  return `has a record (${index}) with an impossible timestamp${cause}`;
}
