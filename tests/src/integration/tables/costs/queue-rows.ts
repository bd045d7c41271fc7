// Each method of a queue, beside a backlog of jobs in each state.

import type { ListedState, Queue } from "millrace";
import {
  BATCH_RECORDS,
  createTiered,
  DATA,
  type MeteredScene,
  metered,
  VALUE,
  type Way,
  waysOf,
} from "./backlog.js";

type Mails = Queue<unknown>;

interface Call {
  /** The state of the backlog. Its jobs have the ids `id-0`, `id-1` and so on. */
  readonly state: ListedState;
  /** A result of false or 0 fails the cell, because the call has then missed its job. */
  call(queue: Mails, id: string): Promise<unknown>;
  /** The call is made once before its measurement, so that the broker knows what it may remember. */
  readonly isRepeat?: boolean;
  readonly hasSteps?: true | undefined;
  readonly grows?: string;
  /** The number of jobs that it returns. Each may cost twice its data, and 1 kB. */
  readonly returns?: number;
}

const PAGE = 10;
const ALL_LETTERS = "It reads each failed job's letter.";
const states = ["delayed", "waiting", "running", "retrying", "failed", "done"] as const;
const hourly = { everyMs: "1h" } as const;

async function prepare(
  { backlog, client, sdk, world }: MeteredScene,
  { hasSteps, state }: Call,
): Promise<Mails> {
  for (const topic of ["mails", "mails-dead", "mails-results"]) {
    await createTiered({ client, world }, topic);
  }
  const options = { result: sdk.json(), ...(hasSteps && { steps: true }) };
  const queue = client.queue(sdk.defineQueue("mails", options));
  const delayMs = state === "delayed" ? "1h" : undefined;
  for (let from = 0; from < backlog; from += BATCH_RECORDS) {
    await Promise.all(
      Array.from({ length: BATCH_RECORDS }, (_, at) =>
        queue.add(DATA, { id: `id-${from + at}`, delayMs }),
      ),
    );
  }
  if (state !== "delayed" && state !== "waiting") {
    // The meter does not watch this machine.
    const runtime = world.simulation.node("worker").runtime();
    const worker = new sdk.Millrace({
      bootstrap: world.prod.address,
      runtime,
      logger: runtime.logger,
    })
      .queue(sdk.defineQueue("mails", { result: sdk.json() }))
      .worker();
    let count = 0;
    void worker.run(
      (job) => {
        count += 1;
        const ends = {
          done: () => 1,
          failed: () => job.reject("refused"),
          retrying: () => job.release({ delayMs: "1h" }),
          running: () => new Promise(() => {}),
        };
        return ends[state]();
      },
      { concurrency: state === "running" ? backlog : BATCH_RECORDS },
    );
    await world.prod.until(() => count === backlog);
    if (state !== "running") {
      await worker.close();
    }
  }
  return queue;
}

const inEach = (
  name: string,
  some: readonly ListedState[],
  callOf: (state: ListedState) => Omit<Call, "state">,
): Record<string, Call> =>
  Object.fromEntries(some.map((state) => [`${name} (${state})`, { state, ...callOf(state) }]));

const calls: Record<string, Call> = {
  ...inEach("job", states, (state) => ({
    returns: 1,
    call: (queue, id) => queue.job(id).then((job) => job.state === state && job.data === DATA),
  })),
  ...inEach("jobs", states, (state) => ({
    returns: PAGE,
    call: async (queue) => (await queue.jobs({ state, limit: PAGE })).jobs[PAGE - 1]?.data === DATA,
  })),
  ...inEach("counts", ["delayed", "waiting", "failed"], () => ({
    call: (queue) => queue.counts(),
  })),
  "counts (done, again)": {
    state: "done",
    isRepeat: true,
    call: async (queue) => (await queue.counts({ states: ["done"] })).done,
  },
  ...inEach("remove", ["delayed", "waiting", "retrying"], () => ({
    call: (queue, id) => queue.remove(id),
  })),
  ...inEach("retryNow", ["delayed", "retrying"], () => ({
    call: (queue, id) => queue.retryNow(id),
  })),
  ...inEach("clear", ["delayed", "waiting", "retrying"], () => ({
    call: (queue) => queue.clear(),
  })),
  "clear (failed)": {
    state: "failed",
    grows: ALL_LETTERS,
    call: (queue) => queue.clear({ states: ["failed"] }),
  },
  add: { state: "waiting", call: (queue) => queue.add(DATA, { id: "new" }) },
  "add (a duplicate)": {
    state: "waiting",
    call: async (queue, id) => (await queue.add(DATA, { id })).duplicate,
  },
  "add (a replacement)": {
    state: "delayed",
    call: (queue, id) => queue.add(DATA, { id, delayMs: "2h", replace: true }),
  },
  cancel: { state: "delayed", call: (queue, id) => queue.cancel(id) },
  result: { state: "done", returns: 1, call: (queue, id) => queue.result(id) },
  // A retry downloads its letter, sends its job, and takes a lock.
  retry: { state: "failed", returns: 3, call: (queue, id) => queue.retry(id) },
  "retryFailed (one)": {
    state: "failed",
    returns: 3,
    call: (queue, id) => queue.retryFailed({ jobIds: [id] }),
  },
  "retryFailed (all)": {
    state: "failed",
    grows: ALL_LETTERS,
    call: (queue) => queue.retryFailed(),
  },
  notify: { state: "waiting", hasSteps: true, call: (queue, id) => queue.notify(id, "approval") },
  ready: { state: "waiting", call: (queue) => queue.ready() },
  pause: { state: "waiting", call: (queue) => queue.pause() },
  resume: { state: "waiting", call: (queue) => queue.pause().then(() => queue.resume()) },
  schedule: { state: "delayed", call: (queue) => queue.schedule("a", hourly, DATA) },
  schedules: { state: "delayed", call: (queue) => queue.schedules() },
  unschedule: {
    state: "delayed",
    call: (queue) => queue.schedule("a", hourly, DATA).then(() => queue.unschedule("a")),
  },
  "work (one result)": {
    state: "waiting",
    call(queue) {
      const stop = new AbortController();
      const handle = (): number => {
        stop.abort();
        return 1;
      };
      return queue.work(handle, { signal: stop.signal });
    },
  },
  "worker (one dead letter)": {
    state: "waiting",
    call(queue) {
      const worker = queue.worker();
      return worker.run((job) => job.reject("refused").then(() => void worker.close()));
    },
  },
};

export const queueRows: Record<string, Way> = waysOf(
  "queue",
  calls,
  ({ call, grows, hasSteps, isRepeat, returns, state }, name) => ({
    covers: [`Queue.${name.split(" ")[0]}`],
    grows,
    bytesMax: returns && returns * (2 * VALUE.length + 1_000),
    measure: metered(async (scene) => {
      const queue = await prepare(scene, { call, hasSteps, state });
      if (isRepeat) {
        await call(queue, "");
      }
      return await scene.measure(async () => {
        const outcome = await call(queue, `id-${scene.backlog / 4}`);
        if (outcome === false || outcome === 0) {
          throw new Error("the call has missed its job");
        }
      });
    }),
  }),
);
