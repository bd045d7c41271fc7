// The load with the floor: the records go to the brokers in turn, as bare values.

import { kinds, Link, type Message } from "../floor/link.js";
import { serveLoad } from "./load.js";

/** As in Millrace's SDK and in Kafka's clients. */
const REQUESTS_IN_FLIGHT_MAX = 5;

await serveLoad(async ({ address, recordBytes }, onValue) => {
  const deliver = (bytes: Uint8Array): void => {
    for (let at = 0; at < bytes.length; at += recordBytes) {
      onValue(bytes.subarray(at, at + recordBytes));
    }
  };
  const brokers = await Promise.all(address.split(",").map((one) => connectTo(one, deliver)));
  let turn = 0;
  return async (records) => {
    for (const { value } of records) {
      brokers[turn++ % brokers.length]?.values.push(value);
    }
    for (const broker of brokers) {
      broker.flush();
    }
  };
});

interface Broker {
  /** The values of the next request. */
  readonly values: Uint8Array[];
  flush(): void;
}

async function connectTo(address: string, deliver: (bytes: Uint8Array) => void): Promise<Broker> {
  await new Promise<void>((subscribed) => {
    const onMessage = ({ body, kind }: Message): void =>
      kind === kinds.records ? body.forEach(deliver) : subscribed();
    void Link.dial(address, onMessage).then((link) =>
      link.send({ kind: kinds.subscribe, number: 0, body: [] }),
    );
  });
  const values: Uint8Array[] = [];
  let inFlight = 0;
  const producer = await Link.dial(address, () => {
    inFlight--;
    flush();
  });
  function flush(): void {
    if (values.length > 0 && inFlight < REQUESTS_IN_FLIGHT_MAX) {
      inFlight++;
      producer.send({ kind: kinds.produce, number: 0, body: values.splice(0) });
    }
  }
  return { values, flush };
}
