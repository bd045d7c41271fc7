// NATS JetStream. A list of records becomes one publish for each.

import { jetstream } from "@nats-io/jetstream";
import { connect } from "@nats-io/transport-node";
import { consumeStream, TIMEOUT_MS } from "../../sustained/nats-stream.js";
import { serveShapes, WINDOW } from "../load.js";

/** With thousands of publishes in flight, the client loses two thirds of its rate. */
const IN_FLIGHT_PER_CALL = 40;

await serveShapes(async (task, onValue) => {
  const decoder = new TextDecoder();
  await consumeStream({ ...task, window: WINDOW }, (value) => onValue(decoder.decode(value)));
  let turn = 0;
  return async () => {
    const connection = await connect({ servers: task.address });
    const client = jetstream(connection, { timeout: TIMEOUT_MS });
    return {
      async send(messages) {
        for (let at = 0; at < messages.length; at += IN_FLIGHT_PER_CALL) {
          const part = messages.slice(at, at + IN_FLIGHT_PER_CALL);
          await Promise.all(
            part.map(({ value }) =>
              client.publish(`${task.topic}.${turn++ % task.partitions}`, value),
            ),
          );
        }
      },
      close: () => connection.close(),
    };
  };
});
