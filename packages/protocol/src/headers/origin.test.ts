import { expect, it } from "vitest";
import { asJobRowId, childSendIds, hasInheritedKey, originOf, stepIdPrefixOf } from "./origin.js";
import { sendIdText } from "./send-id.js";

const UUID = "0b9d4a52-7c1e-4f60-9a3b-5d2e8f710c44";
const sentAs = (topic: string, sendId: string) => ({
  ...{ topic, partition: 0, offset: 7, timestamp: 5 },
  headers: [{ key: "__send.id", value: new TextEncoder().encode(sendId) }],
});
const childOf = (origin: string, inheritsKey = false, call = "read") =>
  childSendIds({ topic: "docs", origin, call }, { topic: "pages", inheritsKey })(3);

// Databases and payment services hold what follows from these texts.
it("keeps the stored form of origins, and of the ids of steps", () => {
  const row = sendIdText("docs", asJobRowId(UUID));
  const origins = [row, childOf(row), childOf(childOf(row)), childOf("0/7/5")];
  expect(origins).toEqual([
    "1p42i07:0b9d4a52-7c1e-8f60-9a3b-5d2e8f710c44",
    "3zshoc:0b9d4a52-7c1e-8f60-9a3b-5d2e8f710c44~365j52vexae98-3",
    "3zshoc:0b9d4a52-7c1e-8f60-9a3b-5d2e8f710c44~1um80d5ck8e7e-3",
    "3zshoc:0/7/5~mz3ilp128bdi-3",
  ]);
  expect(origins.map((origin) => stepIdPrefixOf(origin, "run"))).toEqual([
    "0b9d4a52-7c1e-8f60-9a3b-5d2e8f710c44",
    "0b9d4a52-7c1e-8f60-9a3b-5d2e8f710c44~365j52vexae98-3",
    "0b9d4a52-7c1e-8f60-9a3b-5d2e8f710c44~1um80d5ck8e7e-3",
    "run",
  ]);
});

it("keeps the run as the start of the steps' ids for an earlier release's row, and its children", () => {
  const row = sendIdText("docs", UUID);
  expect([row, childOf(row)].map((origin) => stepIdPrefixOf(origin, "run"))).toEqual([
    "run",
    "run",
  ]);
});

it("gives a child one origin with and without its parent's key, and another for each call", () => {
  const [plain, keyed] = [false, true].map((it) => sentAs("pages", childOf("0/7/5", it)));
  expect([plain, keyed].map(hasInheritedKey)).toEqual([false, true]);
  expect(originOf(keyed)).toBe(originOf(plain));
  expect(childOf("0/7/5", false, "write")).not.toBe(originOf(plain));
});
