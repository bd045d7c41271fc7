import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, expect, it } from "vitest";
import { commandDefaults } from "./profile-defaults.js";

const home = mkdtempSync(join(tmpdir(), "millrace-forms-"));
mkdirSync(join(home, "millrace"));
afterAll(() => rmSync(home, { recursive: true }));

it.each(["utf8", "utf16le"] as const)("reads files that Windows saved as %s", (encoding) => {
  const save = (name: string, text: string): string => {
    const path = join(home, name);
    writeFileSync(path, `\ufeff${text}\r\n\r\n`, { encoding, mode: 0o600 });
    return path;
  };
  const pem = "-----BEGIN CERTIFICATE-----";
  const work = { user: "ann", passwordFile: save("password", "a b"), ca: save("ca", pem) };
  save("millrace/config.json", JSON.stringify({ current: "work", profiles: { work } }));
  expect(commandDefaults([], { XDG_CONFIG_HOME: home })).toMatchObject({
    auth: { username: "ann", password: "a b" },
    tls: { ca: `${pem}\n\n` },
  });
});

it("names a password's file that is empty", () => {
  const path = join(home, "empty");
  writeFileSync(path, "\n", { mode: 0o600 });
  const env = { XDG_CONFIG_HOME: "/nowhere", MILLRACE_USER: "ann", MILLRACE_PASSWORD_FILE: path };
  expect(() => commandDefaults([], env).auth).toThrow(`${path} is empty`);
});

it("drops the line ends of variables", () => {
  const authOf = (env: object) => commandDefaults([], { XDG_CONFIG_HOME: "/nowhere", ...env }).auth;
  expect(authOf({ MILLRACE_TOKEN: " token\r\n" })).toEqual({ token: "token" });
  expect(authOf({ MILLRACE_USER: "ann\r", MILLRACE_PASSWORD: "a b \r\n" })).toEqual({
    username: "ann",
    password: "a b ",
  });
});
