// The load with NATS JetStream.

import { serveLoad } from "./load.js";
import { consumeStream } from "./nats-stream.js";

await serveLoad(async (task, onValue) => {
  const { partitions, topic } = task;
  const client = await consumeStream(task, onValue);
  let turn = 0;
  return (records) =>
    Promise.all(
      records.map(({ value }) => client.publish(`${topic}.${turn++ % partitions}`, value)),
    );
});
