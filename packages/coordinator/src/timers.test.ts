import { ModelClock } from "@millrace/models/coordinator";
import { expect, it } from "vitest";
import { Store } from "./store.js";
import { Timers } from "./timers.js";

it.each([
  ["earlier", 1_000, 300],
  ["later", 300, 1_000],
])("a timer that is moved to a time that is %s fires once, at that time", (_name, from, to) => {
  const clock = new ModelClock();
  const firedAt: number[] = [];
  const onDue = () => firedAt.push(clock.monotonicMs());
  const timers = new Timers({ clock, store: new Store(), onDue });
  timers.change({ timer: "session", atMs: from, command: "expire" });
  timers.change({ timer: "session", atMs: to, command: "expire" });
  clock.advance(2_000);
  expect(firedAt).toEqual([to]);
});
