import { toBase64 } from "@millrace/client-core";
import { createTextEncoder, type HttpRequest } from "@millrace/runtime";
import { afterEach, describe, expect, it, vi } from "vitest";
import { createTopics } from "../handlers/admin/create-topics.js";
import { BrokerListener } from "../network/listener.js";
import { World } from "../testing/simulated-broker.js";
import { createUsers, PASSWORD } from "../testing/users.js";
import { json } from "./responses.js";
import { operationRoute, type Route } from "./route.js";
import { RouteTable } from "./route-table.js";
import { Router } from "./router.js";

afterEach(() => vi.restoreAllMocks());

const basic = (name: string, password = PASSWORD) => ({
  authorization: `Basic ${toBase64(createTextEncoder().encode(`${name}:${password}`))}`,
});

/** A route as a feature would add it. */
const createTopicRoute = operationRoute({
  method: "POST",
  path: "/topics/:name",
  name: "createTopics",
  maxBodyBytes: 100,
  operation: createTopics,
  decode: ({ params }) => ({
    topics: [{ name: params.name, partitions: 1, replicationFactor: 1, config: {} }],
    validateOnly: false,
    timeoutMs: 1000,
  }),
  encode: ({ body }) => json(201, body.topics),
});

/** Starts a broker with the users `admin` and `guest`, and finds every route that it serves. */
function withRoutes(requiresLogin: boolean, body: (all) => Promise<void>) {
  const added = vi.spyOn(Router.prototype, "add");
  const served = vi.spyOn(BrokerListener.prototype, "serve");
  return World.run(
    async ({ world, running }) => {
      await createUsers(world, running, { areFirst: true, names: ["admin"] });
      await createUsers(world, running, { names: ["guest"] });
      // The registry's native API has a router too, whose targets are not HTTP routes.
      const targets = added.mock.calls.map(([, , target]) => target as Route);
      const routes = [...new Set(targets.filter((target) => "access" in target))];
      const [[{ guards: broker, health, metrics }]] = served.mock.calls;
      const site = { health, metrics, page: undefined, url: "ws://broker:9092", otherUrls: [] };
      const table = new RouteTable([...routes, createTopicRoute]);
      const send = (line: string, more: Partial<HttpRequest> = {}, context = {}) => {
        const [method, path] = line.split(" ");
        const request = { method, path, headers: {}, remoteAddress: "127.0.0.1", ...more };
        return table.serve(request, { site, broker, ...context });
      };
      const statusOf = async (...given: Parameters<typeof send>) => (await send(...given)).status;
      await body({ routes: [...routes, createTopicRoute], send, statusOf, broker, running, world });
    },
    {},
    { requiresLogin },
  );
}

const lineOf = ({ method, path }: Route) => `${method} ${path.replace(/:\w+|\*\*/g, "x")}`;

describe.each([true, false])("every route, with requiresLogin %s", (requiresLogin) => {
  it("is in this list of public routes, or refuses callers without login or permission", () =>
    withRoutes(requiresLogin, async ({ routes, statusOf, running, world }) => {
      expect(routes.filter(({ access }) => access === "public").map(lineOf)).toEqual([
        "GET /livez",
        "GET /readyz",
        "GET /caughtupz",
        "GET /health",
        "GET /",
        "GET /index.html",
        "GET /assets/x",
        "GET /v1/openapi.json",
      ]);
      const guarded = routes.filter(({ access }) => access !== "public").map(lineOf);
      expect(guarded).toContain("GET /metrics");
      // These routes show a user only the subjects that the user may see.
      const guestStatus = (line: string) => {
        if (/^GET \/schemas\/(ids|guids)\//.test(line)) {
          return 404;
        }
        return /^GET \/(schemas|schemas\/types|contexts|subjects)$/.test(line) ? 200 : 403;
      };
      for (const line of guarded) {
        // Wrong passwords would otherwise add up to a lockout.
        await world.simulation.sleep(61_000);
        const anonymous = requiresLogin || guestStatus(line) === 403 ? 401 : guestStatus(line);
        expect([
          line,
          await statusOf(line),
          await statusOf(line, { headers: basic("admin", "wrong") }),
          await statusOf(line, { headers: { authorization: "Basic =" } }),
          await statusOf(line, { headers: basic("guest") }),
          await statusOf(line, { headers: basic("admin"), remoteAddress: "10.0.0.1" }),
        ]).toEqual([line, anonymous, 401, 401, guestStatus(line), 403]);
      }
      expect(running.controller.image.topicsByName.has("x")).toBe(false);
    }));
});

it("asks for a password only without a token or a link", () =>
  withRoutes(true, async ({ send }) => {
    const schemeOf = async (line: string, headers = {}) =>
      (await send(line, { headers })).headers["www-authenticate"]?.split(" ")[0];
    expect([
      await schemeOf("GET /v1/topics/t"),
      await schemeOf("GET /v1/topics/t", { authorization: "Bearer expired" }),
      await schemeOf("GET /v1/topics/t?link=expired.link"),
    ]).toEqual(["Basic", "Bearer", "Bearer"]);
  }));

describe("an unknown path or method", () => {
  it("needs a login where logins are required", () =>
    withRoutes(true, async ({ send, statusOf, world }) => {
      const admin = { headers: basic("admin") };
      expect((await send("GET /subjects")).headers["www-authenticate"]).toMatch(/^Basic /);
      expect([await statusOf("GET /subjects"), await statusOf("PUT /health")]).toEqual([401, 401]);
      expect(await statusOf("GET /nothing", admin)).toBe(404);
      expect(await send("PUT /health", admin)).toMatchObject({
        status: 405,
        headers: { allow: "GET, HEAD" },
      });
      const client = world.simulation.node("client");
      expect((await client.request("http://broker:9092/subjects")).status).toBe(403);
      expect((await client.request("http://broker:9092/readyz")).status).toBe(200);
    }));

  it("is told the right routes after an unknown path", () =>
    withRoutes(false, async ({ send }) => {
      const { body } = await send("GET /v1/topic/orders");
      const { message } = JSON.parse(Buffer.from(body).toString());
      expect(message).toContain("GET /v1/topic/orders");
      expect(message).toContain("POST /v1/topics/:topic");
      expect(message).not.toContain("/subjects");
    }));

  it("gets 404 or 405 elsewhere, and 503 while the broker starts", () =>
    withRoutes(false, async ({ statusOf }) => {
      expect([await statusOf("GET /nothing"), await statusOf("PUT /health")]).toEqual([404, 405]);
      expect([await statusOf("GET *"), await statusOf("GET /livez?x=%zz")]).toEqual([404, 200]);
      expect(await statusOf("GET /nothing", {}, { broker: undefined })).toBe(503);
      // An EventSource would give up after 503.
      const headers = { accept: "text/event-stream" };
      expect(await statusOf("GET /v1/x", { headers }, { broker: undefined })).toBe(200);
      const preflight = { headers: { "access-control-request-method": "GET" } };
      expect(await statusOf("OPTIONS /v1/x", preflight, { broker: undefined })).toBe(200);
    }));
});

describe("a route that names an operation", () => {
  const admin = { headers: basic("admin") };

  it("runs it as the user, with an audit entry", () =>
    withRoutes(true, async ({ statusOf, broker, running }) => {
      const watch = vi.spyOn(broker.audit, "watch");
      expect(await statusOf("POST /topics/a%2Db", admin)).toBe(201);
      expect(running.controller.image.topicsByName.has("a-b")).toBe(true);
      expect(watch.mock.calls[0][1]).toMatchObject({
        name: "createTopics",
        asking: { credentials: { user: { name: "admin" } } },
      });
    }));

  it("reads the body only after the login, and within its limit", () =>
    withRoutes(true, async ({ statusOf }) => {
      const readBody = vi.fn(() => Promise.resolve(new Uint8Array(0)));
      await statusOf("POST /topics/a", { readBody });
      expect(readBody).not.toHaveBeenCalled();
      await statusOf("POST /topics/a", { ...admin, readBody });
      expect(readBody).toHaveBeenCalledWith(100);
    }));

  it("refuses a foreign web page and a malformed URL", () =>
    withRoutes(true, async ({ send, statusOf, running }) => {
      expect(await statusOf("POST /topics/a", admin, { originProblem: () => "foreign" })).toBe(403);
      const { status, body } = await send("POST /topics/a%zz", admin);
      expect([status, JSON.parse(body).code]).toEqual([400, "INVALID_REQUEST"]);
      expect(running.controller.image.topicsByName.has("a")).toBe(false);
    }));
});

it("refuses a route that is declared twice", () => {
  expect(() => new RouteTable([createTopicRoute, createTopicRoute])).toThrow("POST /topics/:name");
});
