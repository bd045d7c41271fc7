// A connection behind a gate: while it is shut nothing passes either way, as with a frozen process
// or a machine that is cut off. The owner may close the connection meanwhile; its peer is notified
// when the gate opens.

import type { AcceptedConnection, Connection, ConnectionEvents } from "@millrace/runtime";
import { totalBytes } from "@millrace/runtime";
import type { Gate } from "./gate.js";

export interface GatedConnection<Kind extends Connection> {
  /** For the owner. */
  readonly connection: Kind;
  /** Returns the handlers that replace the owner's. */
  gate(events: ConnectionEvents): ConnectionEvents;
}

export function gatedConnection<Kind extends Connection>(
  inner: Kind,
  gate: Gate,
): GatedConnection<Kind> {
  let heldBytes = 0;
  let isGivenUp = false;
  let events: ConnectionEvents | undefined;
  const send: Connection["send"] = (chunks, onLeft) => {
    const bytes = totalBytes(chunks);
    heldBytes += bytes;
    gate.pass(() => {
      heldBytes -= bytes;
      inner.send(chunks, onLeft);
    });
  };
  const giveUp = (): void => {
    if (!isGivenUp) {
      isGivenUp = true;
      gate.pass(() => inner.terminate());
      void Promise.resolve().then(() => events?.onClose({ code: 1006, reason: "" }));
    }
  };
  const changed: Partial<AcceptedConnection> = {
    send,
    // A reset would pass a shut gate. The `terminate` that follows it is enough here.
    reset: () => {},
    close: (code, reason) => (gate.isOpen ? inner.close(code, reason) : giveUp()),
    terminate: () => (gate.isOpen ? inner.terminate() : giveUp()),
  };
  const connection = new Proxy(inner, {
    get: (target, name) => {
      if (Object.hasOwn(changed, name)) {
        return Reflect.get(changed, name);
      }
      const value: unknown = Reflect.get(target, name, target);
      if (name === "bufferedBytes") {
        return Number(value) + heldBytes;
      }
      if (name === "isOpen") {
        return value === true && !isGivenUp;
      }
      return typeof value === "function" ? value.bind(target) : value;
    },
  });
  const unlessGivenUp = (call: () => void): void => gate.pass(() => isGivenUp || call());
  return {
    connection,
    gate: (own) => {
      events = own;
      return {
        onMessage: (message, release) => unlessGivenUp(() => own.onMessage(message, release)),
        onClose: (reason) => unlessGivenUp(() => own.onClose(reason)),
        onPartial: () => unlessGivenUp(() => own.onPartial?.()),
        onDrain: () => unlessGivenUp(() => own.onDrain?.()),
      };
    },
  };
}
