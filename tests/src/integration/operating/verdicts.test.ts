// Health's verdict on ten troubled and ten sound services, which share a cluster with 1,000 old groups.

import { Simulation } from "@millrace/simulation";
import { defineQueue, Millrace } from "millrace";
import { expect, it } from "vitest";
import { cluster } from "./operated-cluster.js";

const never = () => new Promise(() => {});
const fail = () => Promise.reject(new Error("503 Service Unavailable"));
const patient = { attempts: 100, backoffMs: 10_000, backoffMaxMs: 1_800_000 };
const range = (length: number) => Array.from({ length }, (_, index) => index);

/** Each service has a topic of its name with three partitions of 200 records, or a queue of its name. */
function toolsOf({ client, machines, runtime, simulation }, name: string) {
  const sleep = (ms: number) => simulation.sleep(ms);
  const fill = async () => {
    await client.admin().createTopic(name, { partitions: 3 });
    const records = range(600).map((at) => ({ topic: name, partition: at % 3, value: "x" }));
    await client.producer().send(records);
  };
  const options = { group: name, topics: name, from: "earliest" };
  return {
    name,
    sleep,
    fill,
    admin: client.admin(),
    reader: (other = client) => other.consumer(options),
    connect: () => new Millrace({ runtime, bootstrap: machines[0].url }),
    async consumer() {
      await fill();
      return client.consumer(options);
    },
    async queue(count: number, definition = {}, job = {}) {
      const queue = client.queue(defineQueue(name, definition));
      await Promise.all(range(count).map((at) => queue.add(at, job)));
      return queue;
    },
  };
}

const isAt = (record, partition: number, offset: number) =>
  record.partition === partition && record.offset === offset;

async function loop(records, body) {
  for await (const record of records) {
    await body(record);
  }
}

/** Each has the kind of its line, the text that the line must have, and the service. */
const troubled = {
  "retrying-record": [
    "stalled-group",
    /offset 7 of retrying-record-1 .* has failed \d+ times/,
    async ({ consumer }) =>
      void (await consumer()).run((record) => isAt(record, 1, 7) && fail(), {
        retry: patient,
        concurrency: 3,
      }),
  ],
  "hanging-handler": [
    "stalled-group",
    /working on offset 9 of hanging-handler-2/,
    async ({ consumer, sleep }) =>
      void (await consumer()).run((record) => (isAt(record, 2, 9) ? never() : sleep(1_000)), {
        concurrency: 3,
      }),
  ],
  "hanging-first": [
    "stalled-group",
    /working on offset 0 of hanging-first-1/,
    async ({ consumer }) =>
      void (await consumer()).run((record) => isAt(record, 1, 0) && never(), { concurrency: 3 }),
  ],
  "hanging-loop": [
    "stalled-group",
    /working on offset 4 of hanging-loop-\d/,
    async ({ consumer }) => void loop(await consumer(), ({ offset }) => offset === 4 && never()),
  ],
  "hanging-poll": [
    "stalled-group",
    /working on one list of records/,
    async ({ consumer }) => void (await consumer()).poll({ timeoutMs: 30_000 }),
  ],
  "crash-loop": [
    "stalled-group",
    /no members.*Offset 2 of crash-loop-1 has failed/,
    async ({ connect, fill, reader, sleep }) => {
      await fill();
      for (const _ of range(4)) {
        const service = connect();
        await reader(service)
          .run((record) => (isAt(record, 1, 2) ? fail() : sleep(10)))
          .catch(() => {});
        await service.close();
      }
    },
  ],
  "failing-jobs": [
    "failing-queue",
    /no successful job for 1 min.* 20 jobs are unfinished/,
    async ({ queue }) => void (await queue(20, { retry: patient })).work(fail),
  ],
  "one-long-backoff": [
    "failing-queue",
    /1 job is unfinished/,
    async ({ queue }) => {
      const retry = { ...patient, backoffMs: 1_800_000 };
      void (await queue(5, { retry })).work(({ data }) => data === 4 && fail());
    },
  ],
  "no-workers": ["stalled-group", /has no workers/, ({ queue }) => queue(3)],
  "dead-jobs": [
    "dead-letters",
    /3 open dead letters/,
    async ({ queue }) => void (await queue(3, { retry: { attempts: 1 } })).work(fail),
  ],
};

const sound = {
  "slow-loop": async ({ consumer, sleep }) => void loop(await consumer(), () => sleep(1_000)),
  "slow-run": async ({ consumer, sleep }) => void (await consumer()).run(() => sleep(5_000)),
  "caught-up": async ({ consumer }) => void (await consumer()).run(() => {}),
  "paused-partition": async ({ consumer, name }) => {
    const reader = await consumer();
    void reader.run((record) => {
      if (isAt(record, 0, 3)) {
        reader.pause([{ topic: name, partition: 0 }]);
      }
    });
  },
  "long-jobs": async ({ queue, sleep }) => void (await queue(5)).work(() => sleep(600_000)),
  "steady-backlog": async ({ queue, sleep }) => void (await queue(200)).work(() => sleep(2_000)),
  "some-failures": async ({ queue, sleep }) =>
    void (await queue(200, { retry: patient })).work(({ data }) =>
      data % 10 === 0 ? fail() : sleep(2_000),
    ),
  "paused-queue": async ({ admin, name, queue, sleep }) => {
    void (await queue(5, { retry: { ...patient, backoffMs: 600_000 } })).work(fail);
    await sleep(2_000);
    await admin.queues.pause(name);
  },
  "delayed-jobs": async ({ queue }) => void (await queue(5, {}, { delayMs: "1h" })).work(fail),
  "postponed-jobs": async ({ queue }) =>
    void (await queue(5)).work((job) => job.postpone({ delayMs: "1h" })),
};

it("names each troubled service with its evidence, and blames no sound one", () => {
  const simulation = new Simulation({ seed: 1, maxVirtualMs: 3_600_000 });
  return simulation.run(async () => {
    const scene = await cluster(simulation, 1, {});
    const admin = scene.client.admin();
    await admin.createTopic("old");
    await scene.client.producer().send(range(1_000).map(() => ({ topic: "old", value: "x" })));
    const start = [{ topic: "old", partition: 0, offset: 0 }];
    await Promise.all(range(1_000).map((at) => admin.alterGroupOffsets(`pod-${at}`, start)));
    await simulation.sleep(5_000);
    const services = [
      ...Object.entries(troubled).map(([name, [, , service]]) => [name, service]),
      ...Object.entries(sound),
    ];
    await Promise.all(services.map(([name, service]) => service(toolsOf(scene, name))));
    await simulation.sleep(100_000);

    const { work } = JSON.parse((await scene.type("cluster health --json")).text);
    const linesOf = (name: string) => work.filter((it) => [name, `${name}-dead`].includes(it.name));
    for (const [name, [kind, text]] of Object.entries(troubled)) {
      expect
        .soft(linesOf(name), name)
        .toMatchObject([{ kind, message: expect.stringMatching(text) }]);
    }
    const running = { kind: "long-jobs", message: expect.stringContaining("running for 1 min") };
    for (const name of Object.keys(sound)) {
      expect.soft(linesOf(name), name).toMatchObject(name === "long-jobs" ? [running] : []);
    }
    expect(work.filter(({ name }) => name?.startsWith("pod-"))).toHaveLength(1_000);

    const lines = (await scene.run("cluster health")).trim().split("\n").slice(1);
    expect(lines.slice(-4)).toEqual([
      expect.stringContaining("open dead letters"),
      expect.stringMatching(/1,?000 groups have no members/),
      expect.stringContaining("were not checked"),
      expect.stringContaining("Queue long-jobs"),
    ]);
    expect(lines).toHaveLength(Object.keys(troubled).length + 3);
    await scene.run("groups describe crash-loop");
    expect(scene.shell.stderr).toMatch(/offset 2 of crash-loop-1/);
    expect(await scene.run("groups list")).toMatch(/failing-jobs .* failing/);
  });
});

it("reports a failing queue without changing the exit code of --strict, until a job succeeds", () => {
  const simulation = new Simulation({ seed: 1, maxVirtualMs: 3_600_000 });
  return simulation.run(async () => {
    const scene = await cluster(simulation, 3, {});
    const queue = await toolsOf(scene, "webhooks").queue(5, { retry: patient });
    void queue.work(({ data }) => data !== "mended" && fail());
    await simulation.sleep(30_000);
    expect(await scene.run("cluster health --strict")).not.toContain("webhooks");
    await simulation.sleep(40_000);
    expect(await scene.run("cluster health --strict")).toContain("Queue webhooks has had no");
    await queue.add("mended");
    await simulation.sleep(1_000);
    expect(await scene.run("cluster health --strict")).not.toContain("webhooks");
  });
});
