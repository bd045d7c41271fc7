import { expect, it } from "vitest";
import { AdminScript } from "../test-support/scripted-cluster.js";

it.each(["promoted", "blocked"])(
  "waits for a reversal that a stale broker calls %s",
  async (stale) => {
    const descriptions = [stale, "reversing", "running"].map((state) => () => ({
      mirrors: [{ name: "orders", state, topics: [], problems: [] }],
    }));
    const withoutSchedule = () => ({ topics: [] });
    const { admin } = new AdminScript(() => ({}), ...descriptions, withoutSchedule);
    expect(
      await admin.mirrors.reverse("orders", { from: "ws://other.example:9092" }),
    ).toMatchObject({ state: "running" });
  },
);
