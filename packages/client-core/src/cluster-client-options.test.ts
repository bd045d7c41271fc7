import { readFileSync } from "node:fs";
import { createNodeRuntime } from "@millrace/runtime/node";
import { describe, expect, it } from "vitest";
import { type ClusterClientOptions, parseClusterClientOptions } from "./cluster-client-options.js";
import { SOFTWARE_VERSION } from "./connection/software.js";

const runtime = createNodeRuntime();
const parse = (options: Partial<ClusterClientOptions>) =>
  parseClusterClientOptions({ runtime, bootstrap: "a", ...options });

describe("parseClusterClientOptions", () => {
  it("fills in the documented defaults", () => {
    expect(parse({})).toMatchObject({ requestTimeoutMs: 30_000, connectTimeoutMs: 10_000 });
  });

  it.each([
    [{ requestTimeoutMs: 0 }, "requestTimeoutMs"],
    [{ connectTimeoutMs: Number.NaN }, "connectTimeoutMs"],
    [{ metadataMaxAgeMs: 2 ** 31 }, "metadataMaxAgeMs"],
    [{ retryBackoffMs: 2000 }, "retryBackoffMaxMs"],
    [{ clientId: "x".repeat(250) }, "clientId"],
    [{ maxFrameBytes: 100 }, "maxFrameBytes"],
  ])("refuses %j and names the option", (options, name) => {
    expect(() => parse(options)).toThrow(name);
  });

  it.each([
    [{ bootstrap: undefined }, 'bootstrap: expected an address such as "ws://127.0.0.1:9092"'],
    [{ bootstrap: ["a", 9092] }, "bootstrap[1]: expected an address"],
    [{ runtime: {} }, "runtime: expected a runtime, as createNodeRuntime() makes it"],
    [{ clientId: 5 }, "clientId: expected a text of at most 249 characters, got 5"],
  ])("tells users of plain JavaScript what to write: %o", (options, message) => {
    expect(() => parse(options as object)).toThrow(`INVALID_CONFIG_VALUE: ${message}`);
  });
});

describe("SOFTWARE_VERSION", () => {
  it("is the version of the package", () => {
    const text = readFileSync(new URL("../package.json", import.meta.url), "utf8");
    expect(SOFTWARE_VERSION).toBe(JSON.parse(text).version);
  });
});
