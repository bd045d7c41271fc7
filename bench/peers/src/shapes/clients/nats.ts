// NATS JetStream. A list of records becomes one publish for each, and all of them are sent at once.

import { jetstream } from "@nats-io/jetstream";
import { connect } from "@nats-io/transport-node";
import { consumeStream, TIMEOUT_MS } from "../../sustained/nats-stream.js";
import { PARTITIONS, serveShapes, WINDOW } from "../load.js";

await serveShapes(async (task, onValue) => {
  const decoder = new TextDecoder();
  await consumeStream({ ...task, window: WINDOW }, (value) => onValue(decoder.decode(value)));
  let turn = 0;
  return async () => {
    const connection = await connect({ servers: task.address });
    const client = jetstream(connection, { timeout: TIMEOUT_MS });
    return {
      send: (messages) =>
        Promise.all(
          messages.map(({ value }) =>
            client.publish(`${task.topic}.${turn++ % PARTITIONS}`, value),
          ),
        ),
      close: () => connection.close(),
    };
  };
});
