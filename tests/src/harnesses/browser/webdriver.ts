// Firefox and WebKitGTK as Debian ships them. Playwright drives only its own builds of these, so this
// file speaks W3C WebDriver, and needs three of its commands.

import { spawn } from "node:child_process";
import { once } from "node:events";
import type { Readable } from "node:stream";
import { killAtExit } from "../../support/process/broker-process.js";
import { freePort } from "../../support/process/ports.js";
import { until } from "../../support/process/until.js";

export const engines = ["firefox", "webkit"] as const;

export type Engine = (typeof engines)[number];

const capabilities: Record<Engine, object> = {
  firefox: {
    "moz:firefoxOptions": {
      args: ["-headless"],
      // All pages are on loopback, and Firefox would otherwise call its maker's services.
      prefs: { "network.dns.disabled": true },
    },
  },
  webkit: {},
};

/** @throws Error with the driver's own message */
async function command<Value>(method: string, url: string, body?: object): Promise<Value> {
  const headers = { "content-type": "application/json" };
  const content = body && { headers, body: JSON.stringify(body) };
  const response = await fetch(url, { method, ...content });
  const { value } = (await response.json()) as { value: Value };
  if (!response.ok) {
    throw new Error(`WebDriver refused ${method} ${url}: ${JSON.stringify(value)}`);
  }
  return value;
}

export class DrivenBrowser implements AsyncDisposable {
  name = "";
  #session: string | undefined;
  readonly #processes: ReturnType<typeof spawn>[] = [];

  static async launch(engine: Engine): Promise<DrivenBrowser> {
    const browser = new DrivenBrowser();
    try {
      await browser.#start(engine);
    } catch (error) {
      await browser[Symbol.asyncDispose]();
      throw error;
    }
    return browser;
  }

  async open(url: string): Promise<void> {
    await command("POST", `${this.#session}/url`, { url });
  }

  /** Resolves to the value of a JavaScript expression in the page. */
  evaluate<Value>(expression: string): Promise<Value> {
    const body = { script: `return ${expression}`, args: [] };
    return command("POST", `${this.#session}/execute/sync`, body);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    try {
      await (this.#session && command("DELETE", this.#session));
    } finally {
      for (const child of this.#processes) {
        child.kill();
      }
    }
  }

  async #start(engine: Engine): Promise<void> {
    const port = await freePort();
    if (engine === "firefox") {
      await this.#spawn("geckodriver", [`--port=${port}`, `--websocket-port=${await freePort()}`]);
    } else {
      // WebKitGTK has no headless mode. The X server prints the display that it has chosen.
      const output = await this.#spawn("Xvfb", ["-displayfd", "1", "-nolisten", "tcp"]);
      const [display] = await once(output, "data");
      await this.#spawn("WebKitWebDriver", [`--port=${port}`], {
        DISPLAY: `:${String(display).trim()}`,
      });
    }
    const driver = `http://127.0.0.1:${port}`;
    await until(`the driver of ${engine}`, () =>
      command("GET", `${driver}/status`).then(Boolean, () => false),
    );
    const { capabilities: found, sessionId } = await command<{
      sessionId: string;
      capabilities: { browserVersion: string };
    }>("POST", `${driver}/session`, { capabilities: { alwaysMatch: capabilities[engine] } });
    this.#session = `${driver}/session/${sessionId}`;
    this.name = `${engine} ${found.browserVersion}`;
  }

  /** Resolves to the program's output. @throws Error if it is not installed */
  async #spawn(program: string, parameters: string[], env: object = {}): Promise<Readable> {
    const child = spawn(program, parameters, {
      env: { ...process.env, ...env },
      stdio: ["ignore", "pipe", "ignore"],
    });
    await once(child, "spawn").catch((cause: unknown) => {
      throw new Error(`${program} is missing; ".ci/run other-browsers" installs it`, { cause });
    });
    killAtExit(child);
    this.#processes.push(child);
    if (program !== "Xvfb") {
      child.stdout.resume();
    }
    return child.stdout;
  }
}
