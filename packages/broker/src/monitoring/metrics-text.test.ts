import { expect, it } from "vitest";
import { MetricsText } from "./metrics-text.js";

it("keeps the samples of one name together, under one header", () => {
  const text = new MetricsText();
  for (const group of ["a", "b"]) {
    text.add("millrace_group_members", 1, { group });
    text.add("millrace_group_rebalances_total", 2, { group });
  }
  const lines = text.toString().split("\n");
  expect(lines.filter((line) => !line.startsWith("# HELP"))).toEqual([
    "# TYPE millrace_group_members gauge",
    'millrace_group_members{group="a"} 1',
    'millrace_group_members{group="b"} 1',
    "# TYPE millrace_group_rebalances_total counter",
    'millrace_group_rebalances_total{group="a"} 2',
    'millrace_group_rebalances_total{group="b"} 2',
    "",
  ]);
});
