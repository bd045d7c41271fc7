// A worker thread that runs seeds, one at a time, for seed-runners.ts.

import { parentPort } from "node:worker_threads";
import { suites } from "./suites.js";

parentPort?.on("message", ({ name, seed }: { readonly name: string; readonly seed: number }) => {
  const suite = suites.find((each) => each.name === name);
  void suite?.run({ seed }).then((result) => parentPort?.postMessage(result));
});
