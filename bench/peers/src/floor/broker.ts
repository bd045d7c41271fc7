// The floor: a lower bound for any synced, replicated log in Node.js. It has no partitions,
// checksums, indexes or failure handling. A broker pushes the records of a request to all others,
// and delivers them when every broker has synced them.
//
//   node broker.js DIRECTORY PORT [ADDRESS OF ANOTHER BROKER]...

import { createServer } from "node:net";
import { Journal } from "./journal.js";
import { kinds, Link, type Message } from "./link.js";

interface Request {
  readonly message: Message;
  readonly producer: Link;
  /** The brokers that have not synced the records yet. */
  missing: number;
}

const [directory = "", port, ...others] = process.argv.slice(2);
const journal = new Journal(directory);
const requests = new Map<number, Request>();
let lastNumber = 0;
let consumer: Link | undefined;

function onStored(number: number): void {
  const request = requests.get(number) as Request;
  if (--request.missing === 0) {
    requests.delete(number);
    consumer?.send({ kind: kinds.records, number, body: request.message.body });
    request.producer.send({ kind: kinds.stored, number: request.message.number, body: [] });
  }
}

const followers = Promise.all(
  others.map((address) => Link.dial(address, ({ number }) => onStored(number))),
);

async function produce(producer: Link, message: Message): Promise<void> {
  const number = ++lastNumber;
  requests.set(number, { message, producer, missing: others.length + 1 });
  journal.append(message.body, () => onStored(number));
  for (const follower of await followers) {
    follower.send({ kind: kinds.copy, number, body: message.body });
  }
}

createServer((socket) => {
  const link: Link = new Link(socket, (message) => {
    const stored = { kind: kinds.stored, number: message.number, body: [] };
    if (message.kind === kinds.produce) {
      void produce(link, message);
    } else if (message.kind === kinds.copy) {
      journal.append(message.body, () => link.send(stored));
    } else {
      consumer = link;
      link.send(stored);
    }
  });
}).listen(Number(port), "127.0.0.1");
