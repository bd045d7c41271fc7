// Code that the page offers, with this broker's address in it.

import { brokerUrl } from "../data/cluster.js";

export const consumerCode = (topic: string): string => `import { Millrace } from "millrace";

const client = new Millrace("${brokerUrl}");
for await (const record of client.consumer({ topics: "${topic}", group: "mailer" })) {
  console.log(record.offset, record.text());
}`;

export function curlCommands(topic: string): string {
  const url = `${brokerUrl.replace(/^ws/, "http")}/v1/topics/${topic}`;
  return `curl '${url}?key=42' --json '{"total":9}'
curl -N '${url}?offset=now&live=sse'`;
}
