import { gzipSync } from "node:zlib";
import type { HttpResponse } from "@millrace/runtime";
import { beforeAll, describe, expect, it } from "vitest";
import { type AnswerPage, loadDashboard } from "./dashboard-files.js";

/** Over gzip, scripts and styles included. */
const FIRST_PAGE_BYTES_MAX = 120_000;

describe("the dashboard's files", () => {
  let page: AnswerPage;
  const get = (path: string, encodings = ""): HttpResponse | undefined =>
    page({ method: "GET", path, headers: { "accept-encoding": encodings }, remoteAddress: "" });

  beforeAll(async () => {
    const loaded = await loadDashboard();
    expect(loaded, "the package is not built: npm run build -w @millrace/dashboard").toBeDefined();
    page = loaded as AnswerPage;
  });

  it("make a first page of at most 120 kB that loads nothing from elsewhere", () => {
    const html = String(Buffer.from(get("/")?.body as Uint8Array));
    const links = [...html.matchAll(/(?:src|href)="([^"]+)"/g)].map(([, link = ""]) => link);
    expect(links.length).toBeGreaterThan(2);
    let bytes = gzipSync(html).length;
    for (const link of links) {
      expect(link).toMatch(/^\.\/assets\//);
      const file = get(link.slice(1), "gzip");
      expect(file?.headers?.["content-encoding"]).toBe("gzip");
      bytes += file?.body.length ?? 0;
    }
    expect(bytes).toBeLessThan(FIRST_PAGE_BYTES_MAX);
  });

  it("come in the smallest form that the browser takes, and nothing beside them", () => {
    expect(get("/", "gzip, deflate, br")?.headers?.["content-encoding"]).toBe("br");
    expect(get("/", "identity")?.headers?.["content-encoding"]).toBeUndefined();
    for (const path of ["/index.html.br", "/../package.json", "/%2e%2e/index.js", "/assets"]) {
      expect(get(path), path).toBeUndefined();
    }
  });

  it("are no must: a broker without them serves", async () => {
    expect(await loadDashboard(new URL("./nowhere/", import.meta.url))).toBeUndefined();
  });
});
