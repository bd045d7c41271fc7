import { expect, test } from "vitest";
import type { Health } from "../monitoring/health.js";
import { dashboardRoutes } from "./dashboard-routes.js";
import { monitoringRoutes } from "./monitoring-routes.js";
import type { Site } from "./route.js";
import { RouteTable } from "./route-table.js";

const site: Site = {
  health: () => ({ status: "running", version: "1.2.3" }) as Health,
  metrics: undefined,
  page: ({ path }) => (path === "/" ? { status: 200, body: "<!doctype html>" } : undefined),
  url: "ws://127.0.0.1:9092",
  otherUrls: [],
};

const get = (path: string, change: Partial<Site> = {}, accept = "text/html") =>
  new RouteTable([...monitoringRoutes, ...dashboardRoutes]).serve(
    { method: "GET", path, headers: { accept }, remoteAddress: "1.2.3.4" },
    { site: { ...site, ...change }, broker: undefined },
  );

test("the page may reach every broker of the cluster, and nothing else", async () => {
  const otherUrls = [
    "ws://b:9092",
    "wss://c.example/millrace",
    "ws://x; script-src *",
    "ws://y 'unsafe-inline'",
  ];
  const { headers } = await get("/", { otherUrls });
  const policy = headers?.["content-security-policy"] ?? "";
  expect(policy.split("; ")).toContain(
    "connect-src 'self' ws://127.0.0.1:9092 ws://b:9092 wss://c.example",
  );
  expect(policy).toContain("default-src 'none'; script-src 'self'; style-src 'self';");
  expect(policy).not.toContain("unsafe");
});

test("a browser gets the page, curl three lines of text", async () => {
  expect((await get("/")).body).toBe("<!doctype html>");
  const text = String((await get("/", {}, "*/*")).body);
  expect(text.trimEnd().split("\n")).toHaveLength(3);
  expect(text).toContain("ws://127.0.0.1:9092");
});

test("while the broker starts it is alive and not ready, and its metrics say so", async () => {
  const health = () => ({ status: "starting" }) as Health;
  expect((await get("/livez", { health })).status).toBe(200);
  expect(await get("/readyz", { health })).toMatchObject({ status: 503, body: "starting\n" });
  expect((await get("/metrics", { health })).body).toContain("\nmillrace_ready 0\n");
});
