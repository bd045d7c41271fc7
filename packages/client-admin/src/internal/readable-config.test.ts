import { MillraceError } from "@millrace/protocol";
import { expect, it } from "vitest";
import { readableConfigs } from "./readable-config.js";

const entries = [{ key: "retention.ms", value: "1" }];
const refusingWith = (code) => ({
  describeConfigs: (resources) =>
    resources.some(({ topic }) => topic === "secret")
      ? Promise.reject(new MillraceError(code))
      : Promise.resolve(resources.map(() => ({ ok: true, entries }))),
});
const topics = [{ topic: "secret" }, { topic: "orders" }];

it("reads the other resources of a request that is refused whole", async () => {
  expect(await readableConfigs(refusingWith("TOPIC_AUTHORIZATION_FAILED"), topics)).toEqual([
    [],
    entries,
  ]);
});

it("passes any other failure on", async () => {
  await expect(readableConfigs(refusingWith("REQUEST_TIMED_OUT"), topics)).rejects.toMatchObject({
    code: "REQUEST_TIMED_OUT",
  });
});
