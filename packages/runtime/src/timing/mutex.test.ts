import { expect, it } from "vitest";
import { Mutex } from "./mutex.js";

it("runs one piece of work at a time, in order, also after a failure", async () => {
  const mutex = new Mutex();
  const events: string[] = [];
  const work = (name: string) => async () => {
    events.push(`${name} starts`);
    await Promise.resolve();
    events.push(`${name} ends`);
    if (name === "a") {
      throw new Error("a fails");
    }
    return name;
  };
  const results = Promise.allSettled([mutex.run(work("a")), mutex.run(work("b"))]);
  expect(events).toEqual([]);
  await mutex.idle();
  expect(events).toEqual(["a starts", "a ends", "b starts", "b ends"]);
  expect(await results).toMatchObject([{ status: "rejected" }, { value: "b" }]);
});

it("is taken without a promise only while it is free", async () => {
  const mutex = new Mutex();
  expect(mutex.take()).toBeUndefined();
  const second = mutex.take();
  expect(second).toBeInstanceOf(Promise);
  mutex.release();
  await second;
  mutex.release();
  expect(mutex.take()).toBeUndefined();
});
