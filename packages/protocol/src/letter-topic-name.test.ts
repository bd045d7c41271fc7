import { expect, it } from "vitest";
import { isNamedAfter } from "./letter-topic-name.js";

it.each(["orders-dead", "orders-dead-billing", "orders.DLT", "orders_dlq", "dlq.orders"])(
  "%s is named after orders",
  (name) => expect(isNamedAfter(name, "orders")).toBe(true),
);

it.each([
  "orders",
  "dead",
  "orders-eu-dead",
  "orders-deadlines",
  "old-orders-dead",
  "dlq.eu.orders",
])("%s is not named after orders", (name) => expect(isNamedAfter(name, "orders")).toBe(false));
