// The messages between the first node of `--nodes` and the processes of the others.

import type { Health } from "@millrace/broker";
import type { ServerSettings } from "../settings/server-options.js";

/** The only argument of a supervised process. Its settings hold secrets, so they are a message. */
export const SUPERVISED_ARGUMENT = "supervised-node";

export type ToNode =
  | { readonly kind: "start"; readonly settings: ServerSettings }
  | { readonly kind: "metrics"; readonly id: number; readonly withPartitions: boolean };

export type FromNode =
  /** The node is not serving yet, but its event loop runs. */
  | { readonly kind: "starting" }
  | { readonly kind: "health"; readonly health: Health }
  | { readonly kind: "metrics"; readonly id: number; readonly text: string }
  | { readonly kind: "failure"; readonly reason: string };
