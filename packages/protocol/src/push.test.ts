import { expect, it } from "vitest";
import { decodeResponseFrame } from "./frame.js";
import { encodePushHead, encodePushTail } from "./push.js";

const pushFor = (id: number) =>
  Buffer.concat([encodePushHead(id), encodePushTail([], [Uint8Array.of(1, 2)])]);

it("keeps the bytes of a push", () => {
  // [-8, 0, {"sessionId": 0, "partitions": []}, h'0102']
  expect(pushFor(7).toString("hex")).toBe(
    "843a0000000700a26973657373696f6e4964006a706172746974696f6e7380420102",
  );
});

it.each([0, 1, 70_000, 2 ** 31 - 1])("names the request %i by its complement", (id) => {
  expect(decodeResponseFrame(pushFor(id)).correlationId).toBe(-1 - id);
});
