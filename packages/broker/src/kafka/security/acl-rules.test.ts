import { applyRecord, commands, emptyImage } from "@millrace/controller";
import { expect, it } from "vitest";
import { kafkaRules } from "./acl-rules.js";

const mayRead = (principal) => ({
  principal,
  effect: "allow",
  operation: "read",
  resourceType: "topic",
  patternType: "literal",
  name: "orders",
});

it("lists the rules of one moment, although they change during its pauses", async () => {
  const image = emptyImage();
  const context = { randomUuid: () => crypto.randomUUID() };
  const alter = (create, gone) => {
    const request = { create, delete: gone, isEnforced: null };
    for (const record of commands.alterAcls(image, request, context).records) {
      applyRecord(image, record);
    }
  };
  alter([mayRead("billing"), mayRead("shipping")], []);

  // One change moves a right from a principal that is not yet listed to a new one.
  const steps = { next: async () => alter([mayRead("audit")], [mayRead("shipping")]) };
  const principals = async () => (await kafkaRules(image, steps)).map((rule) => rule.principal);

  expect(await principals()).toEqual(["User:billing", "User:shipping"]);
  expect(await principals()).toEqual(["User:audit", "User:billing"]);
});
