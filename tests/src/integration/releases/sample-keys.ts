// The samples' data of `metadata.version` 16: indexed keys, and the credentials that read them.
// Programs keep versions, tokens and links outside the broker, so those must stay valid too.

import type { Millrace, MillraceError } from "millrace";
import { ADMIN, DATA_DIRECTORY, type Files, type SampleCluster } from "./sample-cluster.js";

const INDEXED_TOPIC = "accounts";
const INDEXED_LATER = "profiles";
/** This topic carries a token and a link from the release that made them to the code that tries them. */
const CREDENTIALS = "credentials";
const OWN_KEY = "user-1/cash";
const KEYS = [OWN_KEY, "user-1/savings", "user-2/cash", "unused"];
const PAYMENT = { expect: "any", appendId: "payment-7" } as const;
/** A broker stores no index file for less than 256 KiB of records. */
const BYTES_FOR_AN_INDEX_FILE = 300_000;

/** Leaves a key whose history lies partly in an index file, and partly behind it. */
export async function writeKeys(cluster: SampleCluster, client: Millrace): Promise<void> {
  const topic = INDEXED_TOPIC;
  const admin = client.admin();
  const producer = client.producer({ compression: "none" });
  await admin.createTopic(topic, { config: { "key.index": "true", "retention.ms": "-1" } });
  const account = client.key(topic, OWN_KEY);
  await account.append([{ value: "opened" }, { value: "named" }], { expect: "none" });
  const { version } = await account.append({ value: "paid" }, PAYMENT);
  await client.transaction((tx) => {
    tx.append(account, { value: "sent" }, { expect: version });
    tx.append(client.key(topic, "user-2/cash"), { value: "received" }, { expect: "none" });
  });
  await producer.send({ topic, key: "user-1/savings", value: "opened", recordId: "opening" });
  // The batch loses its duplicate, and gets the attribute for that.
  await producer.send(
    ["opening", "first-rate"].map((recordId) => ({
      topic,
      key: "user-1/savings",
      value: "opened",
      recordId,
    })),
  );
  await producer.send({ topic, key: "filler", value: "x".repeat(BYTES_FOR_AN_INDEX_FILE) });
  await cluster.clientRuntime.clock.sleep(10_000);
  await producer.send({ topic, key: OWN_KEY, value: "plain" });

  await admin.createTopic(INDEXED_LATER, { partitions: 3 });
  await producer.send({ topic: INDEXED_LATER, key: OWN_KEY, value: "before the index" });
  await admin.alterConfig({ topic: INDEXED_LATER }, { set: { "key.index": "true" } });
  // The schedule stores why it has dropped the second one.
  const reminder = { topic, key: "filler", value: "due", recordId: "reminder", delayMs: "1d" };
  await producer.send(reminder);
  await producer.send(reminder);
}

/** A broker builds a missing index again, so no fact would show that a sample has none. */
export function demandIndexFile(files: Files): void {
  const folder = `${DATA_DIRECTORY}/${INDEXED_TOPIC}-0/`;
  if (!Object.keys(files).some((path) => path.startsWith(folder) && path.endsWith(".names"))) {
    throw new Error(`cannot write the sample: ${folder} has no index file`);
  }
}

export async function writeKeyCredentials(cluster: SampleCluster): Promise<void> {
  const client = cluster.client(ADMIN);
  const admin = client.admin();
  const resource = { resourceType: "topic", patternType: "literal", name: INDEXED_TOPIC } as const;
  const { token } = await admin.tokens.create({
    rights: [{ ...resource, operation: "readKeys", keyPrefix: "user-1/" }],
  });
  const signer = cluster.client({ token: (await admin.tokens.create()).token });
  const { link } = await signer
    .admin()
    .tokens.createLink({ topic: INDEXED_TOPIC, keys: [OWN_KEY] });
  await signer.close();
  await admin.createTopic(CREDENTIALS);
  await client.producer().send([
    { topic: CREDENTIALS, key: "token", value: token },
    { topic: CREDENTIALS, key: "link", value: link },
  ]);
  await client.close();
}

/** Returns the version of each key, or the code of the refusal. */
async function versionsSeenBy(client: Millrace): Promise<Record<string, string>> {
  const versions: Record<string, string> = {};
  for (const key of KEYS) {
    versions[key] = await client
      .key(INDEXED_TOPIC, key)
      .latest()
      .then(
        ({ version }) => version,
        ({ code }: MillraceError) => code,
      );
  }
  return versions;
}

export async function keyFacts(cluster: SampleCluster, client: Millrace): Promise<object> {
  const versions: Record<string, object> = { admin: await versionsSeenBy(client) };
  const credentials = client.consumer({ topics: CREDENTIALS, from: "earliest" });
  for await (const record of credentials.records({ until: "end" })) {
    const holder = cluster.client({ token: record.text() ?? "" });
    versions[record.keyText() ?? ""] = await versionsSeenBy(holder);
    await holder.close();
  }
  const account = client.key(INDEXED_TOPIC, OWN_KEY);
  const { records, mayBeIncomplete } = await account.read();
  const { duplicate, version } = await account.append({ value: "paid" }, PAYMENT);
  const later = await account.read({ after: version });
  const found = await client.admin().findRecord({ topic: INDEXED_TOPIC, recordId: "opening" });
  return {
    versions,
    history: records.map((record) => `${record.text()} at ${record.version}`),
    mayBeIncomplete,
    repeatedAppend: { duplicate, version, later: later.records.map((record) => record.text()) },
    offsetOfRecordId: found?.offset,
    indexedLater: (await client.key(INDEXED_LATER, OWN_KEY).latest()).version,
  };
}
