import { sendIdText } from "@millrace/protocol";
import { expect, it } from "vitest";
import { chosenIdentityOf, identityOf, stepIdentityOf } from "./identity.js";

const record = {
  topic: "orders",
  partition: 1,
  offset: 7,
  timestamp: 5,
  key: null,
  value: Buffer.from("paid"),
  headers: [],
};

// Databases hold these hashes, so a change would apply every remembered record again.
it("keeps the stored form of identities", () => {
  const sendId = "1hzyyl8:798a872bc07cd4be";
  expect(sendIdText("orders", "798a872bc07cd4be")).toBe(sendId);
  const headers = [{ key: "__send.id", value: Buffer.from(sendId) }];
  expect([
    identityOf(record),
    identityOf({ ...record, headers }),
    chosenIdentityOf("orders", "17"),
    stepIdentityOf(identityOf(record), "save"),
    stepIdentityOf(identityOf(record), null),
  ]).toEqual([
    "be6547650db30f2866b28d274499575c",
    "789ead1e94b56e678f2c64238f2ca74f",
    "7f6cfe245127360a79d11ff4958bccf2",
    "be6547650db30f2866b28d274499575ce6603b3b91138aeb80af2d7f95e406bc",
    "be6547650db30f2866b28d274499575c45c04e339740c73c7e0959c8a5fa41ff",
  ]);
});
