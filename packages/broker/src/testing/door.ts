// Hands a simulated broker connections of the test's own making: what comes in one turn of the
// event loop, sockets that take nothing. Only tests import it.

import type {
  AcceptedConnection,
  ListeningNetwork,
  ListenOptions,
  ServerRuntime,
} from "@millrace/runtime";
import type { ClientConnection } from "../network/connection.js";

export class Door {
  #options: ListenOptions | undefined;

  /** For `StartOptions.change`. */
  readonly change = (runtime: ServerRuntime): ServerRuntime => {
    const { network } = runtime;
    const dial: ListeningNetwork["dial"] = (...parts) => network.dial(...parts);
    const listen: ListeningNetwork["listen"] = (options) => {
      this.#options = options;
      return network.listen(options);
    };
    return { ...runtime, network: { dial, listen } };
  };

  /** The bytes of requests that the broker holds. */
  get queuedBytes(): number {
    return this.#options?.queuedBytes?.() ?? -1;
  }

  /** A client that has said hello. */
  enter(rest: Partial<AcceptedConnection>): ClientConnection {
    const connection = {
      remoteAddress: "1.2.3.4",
      host: "broker",
      isOpen: true,
      bufferedBytes: 0,
      send() {},
      close() {},
      terminate() {},
      pauseReading() {},
      resumeReading() {},
      setMaxFrameBytes() {},
    };
    const accepted = Object.assign(rest, { ...connection, ...rest }) as AcceptedConnection;
    const client = this.#options?.onConnection(accepted) as ClientConnection;
    client.introduce({ clientId: "c", software: "s" });
    return client;
  }
}
