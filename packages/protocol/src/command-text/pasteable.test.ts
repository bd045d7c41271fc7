import { afterEach, expect, it, vi } from "vitest";

afterEach(() => {
  vi.unstubAllGlobals();
});

it.each([
  ["Win32", 'millrace users delete "night shift"'],
  ["MacIntel", "millrace users delete 'night shift'"],
  ["Linux x86_64", "millrace users delete 'night shift'"],
])("quotes for the shells of a browser on %s", async (platform, command) => {
  // The test runner needs the rest of `process`.
  vi.stubGlobal("process", Object.create(process, { platform: { value: undefined } }));
  vi.stubGlobal("navigator", { platform });
  vi.resetModules();
  const { pasteable } = await import("./pasteable.js");
  expect(pasteable`millrace users delete ${"night shift"}`).toBe(command);
});
