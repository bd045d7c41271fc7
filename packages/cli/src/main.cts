#!/usr/bin/env node
// The `millrace` command. Sets what must be set before anything else loads, then loads the rest. CommonJS, because
// an ES module is loaded through the thread pool, whose size is read when it is first used.

// Enough threads that many partitions sync at once, and that a slow sync never keeps a read waiting.
process.env["UV_THREADPOOL_SIZE"] ??= "32";

const isBroker = ["start", "dev"].includes(process.argv[2] ?? "");

function tuneCollector(): void {
  // V8 counts the memory of network buffers as heap and lets the heap grow by little between two collections, because
  // it is small. With 1.5 times what a collection left there are few of them; more than that costs memory where the heap
  // is not small (thousands of partitions or connections) and saves no time since the memory of messages is used again.
  // (Each 64 MiB of buffers still cause a collection, so what waits for one has a bound.)
  // Under a memory limit below 1 GiB, the heap grows in smaller steps. A broker goes by its own budget.
  const limitBytes = isBroker ? 0 : process.constrainedMemory();
  const growthPercent = limitBytes > 0 && limitBytes < 2 ** 30 ? 30 : 150;
  process.getBuiltinModule("node:v8").setFlagsFromString(`--heap-growing-percent=${growthPercent}`);
  // Requests outlive a young collection while they wait for the disk. V8 would then allocate their like as old objects,
  // which only a full collection frees.
  process.getBuiltinModule("node:v8").setFlagsFromString("--no-allocation-site-pretenuring");
  // The young generation grows large, and dead buffers wait long for its collection. Its size cannot be set once the
  // process runs. So a young collection begins when it is 40 % full, instead of 80 %.
  process.getBuiltinModule("node:v8").setFlagsFromString("--minor-gc-task-trigger=40");
}

// Once a flag has changed, V8 refuses the precompiled code of Node's own modules. A command that ends within a second
// would lose more by that than it gains.
if (isBroker || process.argv[2] === "bench") {
  tuneCollector();
} else {
  setTimeout(tuneCollector, 1_000).unref();
}

// The build writes this bundle of run.ts after the compiler has run.
const bundle = "./run.mjs";
void import(bundle).then(({ run }: { run: (target: NodeJS.Process) => Promise<void> }) =>
  run(process),
);
