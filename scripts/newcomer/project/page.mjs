import { Millrace } from "millrace";

const client = new Millrace(new URLSearchParams(location.search).get("broker"));
await client.producer().send({ topic: "greetings", value: "hello from a page" });
for await (const record of client.consumer({ topics: ["greetings"], from: "earliest" })) {
  const item = Object.assign(document.createElement("li"), { textContent: record.text() });
  document.querySelector("ol").append(item);
}
