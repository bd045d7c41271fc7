// The programs of docs/tutorial.md as processes, with the client's options of a deployment.

import { type ChildProcess, execFile, spawn } from "node:child_process";
import { readFile, symlink, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";

const root = new URL("../../../../", import.meta.url);

export class TutorialShop {
  readonly #directory: string;
  readonly #services: readonly ChildProcess[];
  #output = "";

  private constructor(directory: string) {
    this.#directory = directory;
    this.#services = ["billing.mjs", "mailer.mjs"].map((file) => {
      const child = spawn(process.execPath, [file], { cwd: directory });
      for (const stream of [child.stdout, child.stderr]) {
        stream.on("data", (text: Buffer) => {
          this.#output += text.toString();
        });
      }
      return child;
    });
  }

  static async open(directory: string, clientOptions: object): Promise<TutorialShop> {
    const page = await readFile(new URL("docs/tutorial.md", root), "utf8");
    const client = `new Millrace(${JSON.stringify(clientOptions)})`;
    for (const [, file = "", code = ""] of page.matchAll(/`(\w+\.mjs)`:\n\n```js\n(.*?)```/gs)) {
      await writeFile(
        join(directory, file),
        code.replace("new Millrace()", () => client),
      );
    }
    await writeFile(join(directory, "cards.txt"), "visa\n");
    await symlink(fileURLToPath(new URL("node_modules", root)), join(directory, "node_modules"));
    return new TutorialShop(directory);
  }

  /** @throws Error with the services' output if no receipt is mailed in time */
  async orderAndAwaitReceipt(id: string, timeoutMs: number): Promise<void> {
    const order = ["order.mjs", id, `customer-${id}`, "visa"];
    await promisify(execFile)(process.execPath, order, {
      cwd: this.#directory,
      timeout: timeoutMs,
    });
    const endMs = performance.now() + timeoutMs;
    while (!this.#output.includes(`mailing: receipt for order ${id}\n`)) {
      if (performance.now() > endMs) {
        throw new Error(`order ${id} got no receipt:\n${this.#output}`);
      }
      await sleep(100);
    }
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const child of this.#services) {
      child.kill("SIGKILL");
    }
  }
}
