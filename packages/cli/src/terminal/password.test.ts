import { PassThrough } from "node:stream";
import { describe, expect, it } from "vitest";
import type { CommandContext } from "../context.js";
import { readNewPassword } from "./password.js";

const read = async (input: string | Buffer): Promise<string> => {
  const stdin = new PassThrough();
  const terminal = {
    isInteractive: false,
    note: () => {},
    streams: { stdin, stderr: new PassThrough() },
  };
  const context = { terminal, signal: new AbortController().signal } as unknown as CommandContext;
  const password = readNewPassword(context, "alice");
  stdin.end(input);
  return await password;
};

describe("a password from a pipe", () => {
  it("is its first line, with or without a line feed behind it", async () => {
    expect(await read("correct horse")).toBe("correct horse");
    expect(await read("correct horse\n")).toBe("correct horse");
    expect(await read("correct horse\r\nbattery")).toBe("correct horse");
  });

  it("loses a byte-order mark and the spaces around it", async () => {
    expect(await read("\ufeffcorrect horse \r\n")).toBe("correct horse");
    expect(await read(Buffer.from("\ufeffhorse\r\n", "utf16le"))).toBe("horse");
  });

  it("must be there", async () => {
    await expect(read("")).rejects.toThrow("There is no password.");
    await expect(read("\n")).rejects.toThrow("There is no password.");
  });
});
