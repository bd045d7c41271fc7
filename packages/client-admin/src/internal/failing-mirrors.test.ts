import { expect, it } from "vitest";
import { isFailing } from "./failing-mirrors.js";

const topics = [{ name: "shop-a" }, { name: "shop-b" }];

it.each([
  ["deleted", "shop-a", [true, false]],
  ["trimmed", "shop-b-12", [false, true]],
  ["unreachable", "shop-a-0", [true, true]],
  ["conflict", "schemas", [true, true]],
])("a problem with the cause %s in %s stops only its own topics", (cause, subject, expected) => {
  const mirror = { topics, problems: [{ cause, subject, message: "" }] };
  expect(topics.map(({ name }) => isFailing(mirror, name))).toEqual(expected);
});
