import type { ClusterDescription } from "@millrace/client-admin";
import { createColors } from "picocolors";
import { expect, test } from "vitest";
import type { CommandContext } from "../../context.js";
import { brokerTable } from "./broker-table.js";

const broker = (nodeId: number, state: string) => ({
  nodeId,
  state,
  url: `ws://node-${nodeId}:9092`,
  rack: null,
  isDraining: false,
  leaderCount: 1,
  replicaCount: 2,
  softwareVersion: "0.4.0",
});

test("a controller that is not heard of is neither running nor active", () => {
  const context = { terminal: { colors: createColors(false), columns: 120 } };
  const cluster = { controllerId: 0, brokers: [broker(0, "fenced"), broker(1, "running")] };
  const table = brokerTable(
    context as unknown as CommandContext,
    cluster as unknown as ClusterDescription,
  );
  expect(table).toMatch(/ws:\/\/node-0:9092 +down .* down/);
  expect(table).toMatch(/ws:\/\/node-1:9092 +running .* 0\.4\.0/);
  expect(table).not.toContain("active");
});
