// The tests' configuration for a runtime that runs Millrace's clients and no broker: the broker is a process of Node.

import { fileURLToPath } from "node:url";
import { mergeConfig } from "vitest/config";
import { allTests, common } from "../../vitest.config.js";

const replacement = fileURLToPath(new URL("./server-in-node.js", import.meta.url));

export default mergeConfig(common, {
  resolve: { alias: [{ find: /^@millrace\/server$/, replacement }] },
  test: {
    include: allTests,
    maxWorkers: 2,
    // Its broker runs in the same process.
    exclude: ["apps/sdk/src/default-bootstrap.test.ts"],
    // Bun by itself finds no `z` in it.
    server: { deps: { inline: ["zod"] } },
  },
});
