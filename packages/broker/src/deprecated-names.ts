// Earlier names of exported classes.

import { BrokerMetrics } from "./monitoring/broker-metrics.js";
import { BootstrapListener } from "./network/bootstrap-listener.js";

/** @deprecated Use `BrokerMetrics`. */
export const BrokerFigures: typeof BrokerMetrics = BrokerMetrics;
/** @deprecated Use `BrokerMetrics`. */
export type BrokerFigures = BrokerMetrics;

/** @deprecated Use `BootstrapListener`. */
export const Lobby: typeof BootstrapListener = BootstrapListener;
/** @deprecated Use `BootstrapListener`. */
export type Lobby = BootstrapListener;
