import { once } from "node:events";
import { type AddressInfo, createServer, type Socket } from "node:net";
import { apis } from "@millrace/protocol";
import { describe, expect, it } from "vitest";
import { Examination, Unhealthy } from "./check.js";
import { askHealth } from "./health-request.js";
import { describeHealth, judgeAnswer } from "./http-diagnosis.js";
import { parseAddresses } from "./network-steps.js";
import { compareVersions, type Hello } from "./protocol-steps.js";

const health = {
  status: "running",
  version: "1.2.3",
  clusterId: "c",
  nodeId: 4,
  quarantined: [],
  uncleanable: ["t-0"],
};
const http = (status: number, body: string): Buffer =>
  Buffer.from(`HTTP/1.1 ${status} X\r\nDate: Thu, 01 Jan 1970 00:00:10 GMT\r\n\r\n${body}`);

/** Asks a server that responds with these bytes, or does with the socket what `respond` says. */
async function judge(respond: Buffer | ((socket: Socket) => void), timeoutMs = 60_000) {
  const server = createServer((socket) => {
    socket.on("error", () => {});
    socket.once("data", () => (Buffer.isBuffer(respond) ? socket.end(respond) : respond(socket)));
  }).listen(0, "127.0.0.1");
  await once(server, "listening");
  const { port } = server.address() as AddressInfo;
  const url = `ws://127.0.0.1:${port}`;
  try {
    const address = { url, host: "127.0.0.1", port, isSecure: false, trust: {} };
    return judgeAnswer(await askHealth(address, timeoutMs));
  } finally {
    server.close();
  }
}

describe("who listens on a port", () => {
  it("is a Millrace broker when its health says so", async () => {
    const older = { ...health, isDiskFull: false, upkeep: undefined, dateMs: 10_000 };
    expect(await judge(http(200, JSON.stringify(health)))).toEqual(older);
    const full = JSON.stringify({ ...health, disk: "full" });
    expect(await judge(http(200, full))).toEqual({ ...older, isDiskFull: true });
  });

  it("warns of a full disk", async () => {
    const full = await judge(http(200, JSON.stringify({ ...health, disk: "full" })));
    expect(describeHealth(full)).toContain("disk is full");
    expect(describeHealth({ ...full, isDiskFull: false, uncleanable: [] })).toBeUndefined();
  });

  it("tells what it did for its logs, when it says so", async () => {
    const more = { cleaner: { passes: 3 }, scrub: { passes: 1, verifiedBytes: 900, damages: 2 } };
    expect((await judge(http(200, JSON.stringify({ ...health, ...more })))).upkeep).toEqual({
      cleanings: 3,
      scrubbedBytes: 900,
      damages: 2,
    });
  });

  it.each([
    [
      "a broker that starts",
      http(503, JSON.stringify({ ...health, status: "starting" })),
      /is starting/,
    ],
    ["another web server", http(404, "<html>"), /not a Millrace broker/],
    ["another JSON service", http(200, '{"status":"running"}'), /not a Millrace broker/],
    ["a TLS port that sends an alert", Buffer.from([0x15, 3, 1, 0, 2, 2, 70]), /TLS/],
    [
      "a TLS port of a web server",
      http(400, "The plain HTTP request was sent to HTTPS port"),
      /TLS/,
    ],
    ["something of its own", Buffer.from("SSH-2.0-OpenSSH_9.6\r\n"), /SSH-2\.0/],
    ["Kafka, which closes", Buffer.alloc(0), /Apache Kafka/],
  ])("is %s", async (_, bytes, message) => {
    await expect(judge(bytes)).rejects.toThrow(message);
  });

  it("is unknown when nothing comes", async () => {
    await expect(judge(() => {}, 50)).rejects.toThrow(/does not respond/);
  });

  it("is a Millrace broker behind a proxy that sends the body in chunks", async () => {
    const text = JSON.stringify(health);
    const chunks = [text.slice(0, 20), text.slice(20), ""].map(
      (chunk) => `${chunk.length.toString(16)}\r\n${chunk}\r\n`,
    );
    const head = "HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n";
    expect(await judge(Buffer.from(head + chunks.join("")))).toMatchObject(health);
  });

  it("is a Millrace broker with thousands of quarantined partitions", async () => {
    const quarantined = Array.from({ length: 20_000 }, (_, index) => `orders-${index}`);
    const found = await judge(http(200, JSON.stringify({ ...health, quarantined })));
    expect(found.quarantined).toEqual(quarantined);
  });

  it("is another web server when the body is cut off or has no end", async () => {
    const cutOff = Buffer.from("HTTP/1.1 200 OK\r\nContent-Length: 99\r\n\r\n{");
    await expect(judge(cutOff)).rejects.toThrow(/not a Millrace broker/);
    const endless = (socket: Socket) => void socket.write(http(200, "x".repeat(2_000_000)));
    await expect(judge(endless)).rejects.toThrow(/not a Millrace broker/);
  });
});

describe("addresses", () => {
  it("are taken apart, IPv6 and default ports included", () => {
    expect(parseAddresses("[::1]:7,wss://h.example")).toMatchObject([
      { host: "::1", port: 7, isSecure: false },
      { host: "h.example", port: 443, isSecure: true },
    ]);
  });

  it("say what is wrong with them and what to write", () => {
    expect(() => parseAddresses("http://h:1")).toThrow(Unhealthy);
  });
});

describe("a broker of another version", () => {
  const helloWithout = (...missing: string[]): Hello => {
    const offered = Object.entries(apis).filter(([name]) => !missing.includes(name));
    const versions = offered.map(([, { key, minVersion, maxVersion }]) => ({
      apiKey: key,
      minVersion,
      maxVersion,
    }));
    return { softwareVersion: "0.9", software: "millrace", apis: versions } as unknown as Hello;
  };

  it("is fine, without what it does not know", () => {
    expect(compareVersions(helloWithout()).warning).toBeUndefined();
    expect(compareVersions(helloWithout("deleteGroups")).warning).toContain("deleteGroups");
  });

  it("is useless when records cannot be read", () => {
    expect(() => compareVersions(helloWithout("fetch"))).toThrow(/0\.9.*fetch/);
  });
});

describe("an examination", () => {
  it("ends at the first failure, and names what it did not try", async () => {
    const examination = new Examination(() => {});
    await examination.step("a", async () => ({ found: 1, message: "fine", warning: "but" }));
    await examination.step("b", () => Promise.reject(new Unhealthy("broken", "mend it")));
    expect(await examination.step("c", async () => ({ found: 1, message: "" }))).toBeUndefined();
    expect(examination.checks).toMatchObject([
      { step: "a", verdict: "warning", next: "but" },
      { step: "b", verdict: "failed", message: "broken", next: "mend it" },
      { step: "c", verdict: "skipped" },
    ]);
  });

  it("does not take a defect for a diagnosis", async () => {
    const examination = new Examination(() => {});
    const step = examination.step("a", () => Promise.reject(new TypeError("x is undefined")));
    await expect(step).rejects.toThrow(TypeError);
  });
});
