// The view of an empty broker: its address, and three ways to the first record. As soon as one
// comes from anywhere, the page goes there and shows it live.

import type { JSX } from "preact";
import { useEffect } from "preact/hooks";
import { admin, brokerUrl } from "../../data/cluster.js";
import { go, link } from "../../data/router.js";
import { pasteable } from "../../data/shared.js";
import { attempt, Button, CopyButton, notify, Snippet } from "../../ui/bits.js";

const code = (url: string): string => `import { Millrace } from "millrace";

const client = new Millrace("${url}");
await client.admin().createTopic("orders", { ifNotExists: true });
await client.producer().send({ topic: "orders", key: "42", value: "paid" });
await client.close();`;

const shell = (url: string): string => {
  const option = url === "ws://127.0.0.1:9092" ? "" : ` ${pasteable`--bootstrap ${url}`}`;
  // The `echo` of cmd.exe would pass on quotes, and a space before the pipe.
  return `npx --no-install millrace topics create orders${option}
echo 42:paid| npx --no-install millrace produce orders --key-separator :${option}`;
};

const cities = ["Lisbon", "Oslo", "Kyoto", "Quito", "Accra", "Turin"];
const states = ["created", "paid", "packed", "shipped"];

/** A minute of orders, the same for everybody. */
async function sendDemo(): Promise<void> {
  await admin.createTopic("demo-orders", { partitions: 3, ifNotExists: true });
  const nowMs = Date.now();
  const records = Array.from({ length: 240 }, (_, index) => {
    const order = 1000 + Math.floor(index / 4);
    const value = {
      order,
      status: states[index % 4],
      city: cities[order % cities.length],
      total: ((order * 37) % 900) / 10 + 5,
    };
    return {
      topic: "demo-orders",
      key: `order-${order}`,
      value: JSON.stringify(value),
      timestamp: nowMs - (240 - index) * 250,
    };
  });
  const { sharedProducer } = await import("../../data/records.js");
  await sharedProducer().send(records);
  notify("240 records were sent to demo-orders.");
  go(link(["topics", "demo-orders"]));
}

export function FirstSteps(): JSX.Element {
  useEffect(() => {
    // Another client may create the first topic; the page then opens it.
    const timer = setInterval(async () => {
      const topics = document.hidden ? [] : await admin.listTopics().catch(() => []);
      const [first] = topics;
      if (first !== undefined) {
        go(link(["topics", first.name], { from: first.name === "demo-orders" ? "" : "earliest" }));
      }
    }, 1_000);
    return () => clearInterval(timer);
  }, []);
  const url = brokerUrl.replace("//localhost", "//127.0.0.1");
  return (
    <div class="first">
      <h1>Your broker is running</h1>
      <p class="url">
        <code>{url}</code>
        <CopyButton text={url} label="Copy the address" />
      </p>
      <p>
        No topics yet. Send the first record from your program or a terminal: it appears here at
        once.{" "}
        <Button look="link" onClick={() => attempt("send the records", sendDemo)}>
          Or send demo records
        </Button>
      </p>
      <h2>From Node.js or a browser</h2>
      <Snippet label="the code" code={code(url)} />
      <h2>From a terminal</h2>
      <Snippet label="the commands" code={shell(url)} />
    </div>
  );
}
