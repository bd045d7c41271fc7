// The commands that keep the start-up values in force.

import type { NodeId } from "@millrace/protocol";
import type { MetadataImage } from "../../image/metadata-image.js";
import { reportRecords, type StartUpValues, settlingRecords } from "../../image/start-up-values.js";
import { type BrokerIncarnation, incarnationOf } from "../brokers/broker-session.js";
import type { CommandOutcome } from "../command.js";

/** Repeats the report of a registration that a controller of an earlier release has ignored. */
export function reportConfiguration(
  image: MetadataImage,
  request: BrokerIncarnation & { readonly configuration: StartUpValues },
): CommandOutcome<null> {
  const broker = incarnationOf(image, request);
  return "error" in broker
    ? broker
    : { ok: true, records: reportRecords(image, broker, request.configuration), response: null };
}

/** Puts the common values in force after a broker has left, or has been down for long. */
export function settleConfiguration(
  image: MetadataImage,
  { absent }: { readonly absent: readonly NodeId[] },
): CommandOutcome<null> {
  return { ok: true, records: settlingRecords(image, absent), response: null };
}
