#!/usr/bin/env node
// The bin. CommonJS, because an ES module is loaded through libuv's thread pool, whose size is read at its first use:
// so this file sets it and only then loads the program.

/** Each sync of a partition occupies a thread, and reads need some too. Node's own four are too few. */
process.env["UV_THREADPOOL_SIZE"] ??= "32";

// V8 counts the memory of network buffers as heap and lets the heap grow by little between two collections, because
// it is small. With 1.5 times what a collection left there are few of them; more than that costs memory where the heap
// is not small (thousands of partitions or connections) and saves no time since the memory of messages is used again.
// (Each 64 MiB of buffers still cause a collection, so what waits for one has a bound.)
process.getBuiltinModule("node:v8").setFlagsFromString("--heap-growing-percent=150");
// Requests outlive a young collection while they wait for the disk. V8 would then allocate their like as old objects,
// which only a full collection frees.
process.getBuiltinModule("node:v8").setFlagsFromString("--no-allocation-site-pretenuring");
// The young generation grows large, and dead buffers wait long for its collection. Its size cannot be set once the
// process runs. So a young collection begins when it is 40 % full, instead of 80 %.
process.getBuiltinModule("node:v8").setFlagsFromString("--minor-gc-task-trigger=40");

void import("./program.js").then(async ({ runProgram }) => {
  process.exit(await runProgram(process.argv));
});
