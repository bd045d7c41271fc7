import { createTestBroker } from "@millrace/testing";
import { expect, it, onTestFinished } from "vitest";
import { ExampleProcess } from "../../support/process/example-process.js";

it("examples/reports shows a report's progress, and gives its result from another server", async () => {
  const broker = await createTestBroker();
  onTestFinished(() => broker.close());
  const start = (program, ...args) => {
    const started = new ExampleProcess(`reports/${program}`, broker.url, ...args);
    onTestFinished(() => started.signal("SIGKILL"));
    return started;
  };
  const serve = async () => {
    const server = start("server.js", "0");
    await server.printed(1);
    const call = async (path, body, method = body ? "POST" : "GET") => {
      const response = await fetch(`${server.lines[0]}/reports${path}`, {
        method,
        body: JSON.stringify(body),
      });
      return { status: response.status, ...(await response.json()) };
    };
    return { server, call };
  };

  const first = await serve();
  const { id } = await first.call("", {
    customer: "acme",
    months: ["2026-01", "2026-02", "2026-03"],
  });
  const archived = await first.call("", { customer: "globex", months: ["2026-01", "2019-12"] });
  expect(await first.call(`/${id}`)).toEqual({ status: 200, state: "waiting", percent: 0 });
  expect((await first.call("", { customer: "acme" })).status).toBe(400);
  expect((await first.call("/nothing/result")).status).toBe(404);

  const worker = start("worker.js");
  const percents = new Set();
  const follow = async () => {
    const { percent, state } = await first.call(`/${id}`);
    percents.add(percent);
    return state;
  };
  await expect.poll(follow, { timeout: 60_000 }).toBe("done");
  expect([...percents].some((percent) => percent > 0 && percent < 100)).toBe(true);

  first.server.signal("SIGTERM");
  expect(await first.server.ended).toEqual({ code: 0, signal: null });
  const { call } = await serve();
  expect(await call(`/${id}/result`)).toMatchObject({ status: 200, customer: "acme", total: 24 });
  const failure = {
    status: 422,
    error: expect.stringContaining("the books of 2019-12 are archived"),
  };
  expect(await call(`/${archived.id}/result`)).toEqual(failure);

  const large = await call("", { customer: "umbrella-group", months: ["2026-12"] });
  await expect.poll(async () => (await call(`/${large.id}`)).state).toBe("waiting for approval");
  expect((await call(`/${large.id}/approval`, { by: "ada" })).status).toBe(200);
  expect(await call(`/${large.id}/result`)).toMatchObject({ total: 168, approvedBy: "ada" });

  const withdrawn = await call("", { customer: "initech", months: ["2026-01"] });
  expect((await call(`/${withdrawn.id}`, undefined, "DELETE")).status).toBe(200);
  expect((await call(`/${withdrawn.id}/result`)).status).toBe(410);

  worker.signal("SIGTERM");
  expect(await worker.ended).toEqual({ code: 0, signal: null });
});
