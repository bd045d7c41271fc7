// The processes of a service: a broker, PostgreSQL, two workers and two relays, and the ways in which they fail.

import { type ChildProcess, fork } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { pathToFileURL } from "node:url";
import { Millrace } from "millrace";
import { millrace } from "../../../support/cli/millrace.js";
import { BrokerProcess, killAtExit } from "../../../support/process/broker-process.js";
import { startPostgres } from "../postgres.js";

export const MEMBERS = ["worker-1", "worker-2", "relay-1", "relay-2"] as const;
type Member = (typeof MEMBERS)[number];

const FAULT_MS = 1_500;

export class Machines implements AsyncDisposable {
  readonly postgres = startPostgres({ settings: { synchronous_commit: "off" } });
  readonly #directory = mkdtempSync(join(tmpdir(), "millrace-service-"));
  readonly ledger: string = join(this.#directory, "ledger");
  /** The last words of the members that have ended by themselves. */
  readonly deaths: string[] = [];
  version: "first" | "mended" = "first";
  readonly #store = join(this.#directory, "store");
  readonly #members = new Map<Member, ChildProcess>();
  #broker!: BrokerProcess;
  #standby: BrokerProcess | undefined;
  #name = "first";

  get url(): string {
    return this.#broker.url;
  }

  async start(): Promise<void> {
    this.#broker = await this.#startBroker(this.#name);
  }

  async startMember(member: Member): Promise<void> {
    await this.#stopMember(member);
    const args = [member.replace(/-.*/, ""), this.url, this.ledger, this.version];
    const child = fork(new URL("member.js", import.meta.url), args, { silent: true });
    let log = "";
    child.stderr?.on("data", (text) => {
      log = `${log}${text}`.slice(-2_000);
    });
    child.once("close", (code) => code && this.deaths.push(`${member}: ${log}`));
    killAtExit(child);
    this.#members.set(member, child);
  }

  /** The member goes on by itself, so other deeds happen meanwhile. */
  freeze(member: Member): void {
    const child = this.#members.get(member);
    child?.kill("SIGSTOP");
    setTimeout(() => child?.kill("SIGCONT"), 3 * FAULT_MS).unref();
  }

  async crashBroker(): Promise<void> {
    await this.#broker.kill();
    this.#broker = await this.#startBroker(this.#name, this.#broker.port);
  }

  async crashPostgres(): Promise<void> {
    this.postgres.crash();
    await sleep(FAULT_MS);
    this.postgres.start();
  }

  async makeReadOnly(): Promise<void> {
    for (const value of ["on", "off"]) {
      this.postgres.query(`alter system set default_transaction_read_only = ${value}`);
      this.postgres.query("select pg_reload_conf()");
      await sleep(value === "on" ? FAULT_MS : 50);
    }
  }

  /** The server's open connections and its new ones get no response. */
  async silencePostgres(): Promise<void> {
    const [server] = readFileSync(join(this.postgres.host, "postmaster.pid"), "utf8").split("\n");
    const sessions = this.postgres.query(
      "select pid from pg_stat_activity where pid <> pg_backend_pid()",
    );
    const signalAll = (signal: NodeJS.Signals): void => {
      for (const pid of [server, ...sessions]) {
        try {
          process.kill(Number(pid), signal);
        } catch {
          // The session has ended.
        }
      }
    };
    signalAll("SIGSTOP");
    await sleep(FAULT_MS);
    signalAll("SIGCONT");
  }

  /** Makes a backup, or lets a mirror catch up and stops it. */
  async cut(way: "restore" | "promote"): Promise<void> {
    if (way === "restore") {
      await using client = new Millrace(this.url);
      await client.admin().backups.create();
      return;
    }
    this.#standby = await this.#startBroker("standby");
    await using client = new Millrace(this.#standby.url);
    const { mirrors } = client.admin();
    const nowMs = Date.now();
    await mirrors.create("*", { from: this.url });
    while (((await mirrors.list())[0]?.cutTimeMs ?? 0) < nowMs) {
      await sleep(100);
    }
    await this.#standby.stop();
  }

  /** Loses the broker, and goes on from the cut. No member runs afterwards. */
  async lose(): Promise<void> {
    await Promise.all([this.#broker.kill(), ...MEMBERS.map((it) => this.#stopMember(it))]);
    this.#name = this.#standby ? "standby" : "restored";
    if (this.#standby === undefined) {
      const restored = await millrace([
        "restore",
        this.#store,
        "--data-dir",
        join(this.#directory, this.#name),
      ]);
      if (restored.code !== 0) {
        throw new Error(restored.stderr);
      }
    }
    await this.start();
    await using client = new Millrace(this.url);
    await (this.#standby && client.admin().mirrors.promote("*", { now: true, consistent: true }));
  }

  async [Symbol.asyncDispose](): Promise<void> {
    const brokers = [this.#broker?.kill(), this.#standby?.kill()];
    await Promise.all([...brokers, ...MEMBERS.map((it) => this.#stopMember(it))]);
    this.postgres[Symbol.dispose]();
    rmSync(this.#directory, { recursive: true, force: true });
  }

  #startBroker(name: string, port = 0): Promise<BrokerProcess> {
    const backups =
      name === "first" ? ["--set", `remote.storage.url=${pathToFileURL(this.#store)}`] : [];
    return BrokerProcess.start({
      dataDirectory: join(this.#directory, name),
      port,
      arguments: backups,
    });
  }

  async #stopMember(member: Member): Promise<void> {
    const child = this.#members.get(member);
    if (child?.kill("SIGKILL")) {
      await once(child, "exit");
    }
  }
}
