import { expect, it } from "vitest";
import { applyRecord } from "../image/apply.js";
import { emptyImage } from "../image/metadata-image.js";
import { losses, lossKey, lossProblems } from "./losses.js";

function messagesFor(fields, name = "orders") {
  const image = emptyImage();
  image.topicsById.set("id", { name });
  const offsets = { firstOffset: 0, lastOffset: 0, copiedEndOffset: 1 };
  const times = { atMs: 0, erasesAtMs: 1 };
  const file = "/set-aside/orders-0.1/0.log";
  const loss = { nodeId: 1, topicId: "id", partition: 0, file, ...offsets, ...times, ...fields };
  applyRecord(image, losses.record(lossKey(loss), loss));
  return [...lossProblems(image)].map(({ message }) => message).join();
}

it("advises a copy only while it has a record to send", () => {
  expect(messagesFor({ kind: "lost" })).toContain("log resend /set-aside/orders-0.1/0.log");
  expect(messagesFor({ kind: "unconfirmed" })).toMatch(/log dump.*log resend/);
  expect(messagesFor({ kind: "lost", isSettled: true })).toMatch(/^(?!.*resend).*--clear/);
  expect(messagesFor({ kind: "unconfirmed", isSettled: true })).not.toContain("millrace log");
});

it("shows no path of a topic whose name is masked", () => {
  expect(messagesFor({ kind: "lost" }, "hidden")).not.toContain("orders");
});
