// One case of the dashboard at real sizes: its own brokers, clients and page, and the steps that all cases share.

import { join } from "node:path";
import { text } from "node:stream/consumers";
import { silentLogger } from "@millrace/runtime";
import { type RunningServer, type ServerOptions, startServer } from "@millrace/server";
import { type AclRule, Millrace } from "millrace";
import type { Locator, Page } from "playwright-core";
import { until } from "../../../support/process/until.js";

export const PASSWORD = "correct horse battery";

export type Cases = Readonly<Record<string, (scene: Scene) => Promise<void>>>;

export const times = <T>(length: number, make: (index: number) => T): T[] =>
  Array.from({ length }, (_, index) => make(index));

/** Reads `read topic:orders`, `describe cluster` or `read group:prefix*`. */
export function allow(principal: string, right: string): AclRule {
  const [operation, resourceType, name = ""] = right.split(/[ :]/);
  const patternType = name.endsWith("*") ? "prefixed" : "literal";
  return {
    principal,
    effect: "allow",
    operation,
    resourceType,
    patternType,
    name: name.replace("*", ""),
  } as AclRule;
}

export class Scene {
  readonly page: Page;
  readonly directory: string;
  /** Checks the page as it is now, and may keep a picture of it. */
  readonly look: (name: string) => Promise<void>;
  /** The address of the page. */
  base = "";
  readonly #closings: (() => unknown)[] = [];

  constructor(page: Page, directory: string, look: Scene["look"]) {
    this.page = page;
    this.directory = directory;
    this.look = look;
  }

  get dialog(): Locator {
    return this.page.getByRole("dialog");
  }

  atEnd(close: () => unknown): void {
    this.#closings.unshift(close);
  }

  async close(): Promise<void> {
    for (const close of this.#closings) {
      await close();
    }
  }

  /** The first broker serves the page. A name that was used before keeps its data. */
  async broker(options: ServerOptions = {}, name = "broker"): Promise<RunningServer> {
    const dataDirectory = join(this.directory, name);
    const server = await startServer({ port: 0, dataDirectory, logger: silentLogger, ...options });
    this.atEnd(() => server.stop());
    this.base ||= `http://127.0.0.1:${server.port}`;
    return server;
  }

  client(bootstrap: string | string[], username?: string): Millrace {
    const auth = username === undefined ? {} : { auth: { username, password: PASSWORD } };
    const client = new Millrace({ bootstrap, logger: silentLogger, ...auth });
    this.atEnd(() => client.close());
    return client;
  }

  /** Starts an open broker. */
  async start(options?: ServerOptions): Promise<Millrace> {
    return this.client((await this.broker(options)).url);
  }

  /** Starts a broker that requires logins, and resolves to a client of its user `root`. */
  async startSecured(options: ServerOptions = {}): Promise<Millrace> {
    const open = await this.broker();
    await addRoot(this.client(open.url));
    await open.stop();
    return this.client(
      (await this.broker({ port: open.port, requireLogin: true, ...options })).url,
      "root",
    );
  }

  async open(view: string): Promise<void> {
    await this.page.goto(`${this.base}/#/${view}`);
  }

  /** The page fetches its other views half a second after its start, and needs its broker until then. */
  async hasAllCode(): Promise<void> {
    const isFetched = `document.querySelector("meta[name=later]").content.split(" ").every((file) =>
      performance.getEntriesByName(new URL("./assets/" + file + ".js", location.href).href).length > 0)`;
    await until("the page's code", () => this.page.evaluate<boolean>(isFetched));
  }

  async logIn(username: string, { stays = false } = {}): Promise<void> {
    await this.page.getByLabel("User").fill(username);
    await this.page.getByLabel("Password").fill(PASSWORD);
    await this.page.getByLabel("Stay logged in").setChecked(stays);
    await this.press("Log in");
    await this.page.getByRole("button", { name: "Log out" }).waitFor();
  }

  sees(words: string | RegExp): Promise<void> {
    return this.page.getByText(words).filter({ visible: true }).first().waitFor();
  }

  loses(words: string | RegExp): Promise<void> {
    return this.page.getByText(words).first().waitFor({ state: "hidden" });
  }

  press(name: string | RegExp): Promise<void> {
    return this.page.getByRole("button", { name, exact: true }).click();
  }

  follow(name: string | RegExp): Promise<void> {
    return this.page.getByRole("link", { name, exact: true }).first().click();
  }

  async download(button: string): Promise<string> {
    const download = this.page.waitForEvent("download", { timeout: 120_000 });
    await this.press(button);
    return await text(await (await download).createReadStream());
  }

  /** Scrolls through a table, screen by screen, and resolves to one column of the rows that came into sight. */
  async column(table: string, title: string): Promise<string[]> {
    const box = this.page.locator(".table", {
      has: this.page.getByRole("table", { name: table, exact: true }),
    });
    return await box.evaluate(async (element, selector) => {
      const cells = new Map<string | null, string>();
      for (let top = 0; top < element.scrollHeight; top += element.clientHeight - 60) {
        element.scrollTop = top;
        element.dispatchEvent(new Event("scroll"));
        await new Promise((resolve) => setTimeout(resolve));
        const frame = element.getBoundingClientRect();
        for (const row of element.querySelectorAll("tr[aria-rowindex]")) {
          const { bottom, top: upper } = row.getBoundingClientRect();
          if (bottom > frame.top && upper < frame.bottom) {
            cells.set(
              row.getAttribute("aria-rowindex"),
              row.querySelector(selector)?.textContent?.trim() ?? "",
            );
          }
        }
        if (element.scrollHeight <= element.clientHeight) {
          break;
        }
      }
      return [...cells.values()];
    }, `[data-title="${title}"]`);
  }
}

/** Creates the user `root`, who may do everything, and enforces the ACLs. */
export async function addRoot(client: Millrace): Promise<void> {
  const { acls, users } = client.admin();
  await users.create("root", PASSWORD);
  await acls.add([allow("root", "all everything"), allow("ANONYMOUS", "all everything")]);
  await acls.enforce();
  await client.close();
}
