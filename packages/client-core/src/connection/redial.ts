// A client's only address may be a load balancer that sends some connections to a dead machine, as a
// service of Kubernetes does. A restarted broker's name may lead to its old address until a DNS cache
// expires. In both cases another dial succeeds long before the first one times out.

import type { AbortSignalLike, Timer } from "@millrace/runtime";
import { AbortSource, linkSignals } from "../abort.js";
import { BrokerConnection, type ConnectionSettings } from "./broker-connection.js";
import { unsentError } from "./connection-errors.js";

const REDIAL_AFTER_MS = [2_000, 4_000, 6_000, 8_000];

/**
 * As `BrokerConnection.open`, but dials again while nothing has answered. Only the first dial can
 * fail the call, so its time limit and its error apply.
 */
export async function openWithRedials(
  settings: ConnectionSettings,
  url: string,
  signal: AbortSignalLike,
): Promise<BrokerConnection> {
  const decided = new AbortSource();
  const linked = linkSignals([signal, decided.signal]);
  let timers: readonly Timer[] = [];
  let isDecided = false;
  const stopRedials = (): void => {
    for (const timer of timers) {
      timer.cancel();
    }
  };
  try {
    return await new Promise((resolve, reject) => {
      const dial = async (): Promise<void> => {
        const connection = await BrokerConnection.open(settings, url, linked.signal, stopRedials);
        if (isDecided) {
          connection.close(unsentError(url));
        } else {
          isDecided = true;
          resolve(connection);
        }
      };
      const redial = (): void => void dial().catch(() => undefined);
      timers = REDIAL_AFTER_MS.map((delayMs) => settings.runtime.clock.setTimer(delayMs, redial));
      dial().catch((error: unknown) => {
        isDecided = true;
        reject(error);
      });
    });
  } finally {
    stopRedials();
    decided.abort(new Error("another dial has decided"));
    linked.unlink();
  }
}
