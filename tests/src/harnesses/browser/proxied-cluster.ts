// Secure brokers behind a proxy with TLS, configured as docs/operate/proxies.md says. A relay in
// front of the proxy records what passes its outer port.

import { execFileSync } from "node:child_process";
import { once } from "node:events";
import { readFileSync } from "node:fs";
import { request } from "node:https";
import { connect, createServer, type Server, type Socket } from "node:net";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { silentLogger } from "@millrace/runtime";
import { type RunningServer, startServer } from "@millrace/server";
import { Millrace } from "millrace";
import { freePorts } from "../../support/process/ports.js";
import { type StopProxy, startCaddy, startNginx } from "../../support/process/proxies.js";

export type ProxyName = "nginx" | "caddy";

const page = new URL("../../../../docs/operate/proxies.md", import.meta.url);
const TLS_HANDSHAKE = 0x16;
const HOSTS = ["one", "two", "three"];

function createCertificate(path: string, names: string): void {
  const subject = ["-subj", "/CN=test", "-addext", `subjectAltName=${names}`];
  const files = ["-keyout", `${path}.key`, "-out", `${path}.pem`];
  execFileSync(
    "openssl",
    ["req", "-x509", "-newkey", "rsa:2048", "-nodes", "-days", "2", ...subject, ...files],
    { stdio: "ignore" },
  );
}

interface Ports {
  readonly outer: number;
  readonly proxy: number;
  readonly brokers: readonly number[];
}

export class ProxiedCluster {
  readonly login = { username: "admin", password: "" };
  readonly #proxy: ProxyName;
  readonly #directory: string;
  readonly #ports: Ports;
  readonly #servers: RunningServer[] = [];
  readonly #relay: Server = createServer((socket) => this.#forward(socket));
  /** The chunks of each connection. The client's come first. */
  readonly #traffic = new Map<Socket, Buffer[]>();
  #stopProxy: StopProxy | undefined;

  private constructor(proxy: ProxyName, directory: string, ports: Ports) {
    this.#proxy = proxy;
    this.#directory = directory;
    this.#ports = ports;
  }

  static async start(name: ProxyName, count: number, directory: string): Promise<ProxiedCluster> {
    const [outer = 0, proxy = 0, ...brokers] = await freePorts(count + 2);
    createCertificate(join(directory, "site"), "DNS:localhost");
    createCertificate(join(directory, "brokers"), "DNS:millrace.internal,IP:127.0.0.1");
    const cluster = new ProxiedCluster(name, directory, { outer, proxy, brokers });
    try {
      await cluster.#open();
    } catch (error) {
      await cluster[Symbol.asyncDispose]();
      throw error;
    }
    return cluster;
  }

  get site(): string {
    return `https://localhost:${this.#ports.outer}`;
  }

  get clientOptions(): { bootstrap: string; tls: { ca: string }; auth: ProxiedCluster["login"] } {
    const ca = readFileSync(join(this.#directory, "site.pem"), "utf8");
    return { bootstrap: this.site.replace("https", "wss"), tls: { ca }, auth: this.login };
  }

  client(): Millrace {
    return new Millrace({ ...this.clientOptions, logger: silentLogger });
  }

  /** Resolves to the status. */
  post(topic: string, body: string, hasLogin = true): Promise<number | undefined> {
    const { password, username } = this.login;
    const options = {
      ...this.clientOptions.tls,
      method: "POST",
      agent: false,
      family: 4,
      auth: hasLogin ? `${username}:${password}` : null,
    };
    return new Promise((resolve, reject) => {
      request(`${this.site}/v1/topics/${topic}`, options, (response) =>
        resolve(response.resume().statusCode),
      )
        .on("error", reject)
        .end(body);
    });
  }

  /** Returns a named restart for the proxy, and for each broker. */
  restarts(): (readonly [string, () => Promise<void>])[] {
    const ofProxy = async (): Promise<void> => {
      await this.#stopProxy?.();
      await this.#startProxy();
    };
    const ofBroker = async (nodeId: number): Promise<void> => {
      await this.#servers[nodeId]?.stop();
      await this.#startBroker(nodeId);
    };
    return [
      ["a restart of the proxy", ofProxy],
      ...this.#ports.brokers.map(
        (_, id) => [`a restart of broker ${id}`, () => ofBroker(id)] as const,
      ),
    ];
  }

  outerTraffic(texts: readonly string[]): { plainConnections: number; sawText: boolean } {
    const all = Array.from(this.#traffic.values(), (chunks) => Buffer.concat(chunks));
    return {
      plainConnections: all.filter((bytes) => bytes.length > 0 && bytes[0] !== TLS_HANDSHAKE)
        .length,
      sawText: all.some((bytes) => texts.some((text) => bytes.includes(text))),
    };
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#relay.close();
    for (const socket of this.#traffic.keys()) {
      socket.destroy();
    }
    await Promise.all([this.#stopProxy?.(), ...this.#servers.map((server) => server.stop())]);
  }

  async #open(): Promise<void> {
    await once(this.#relay.listen(this.#ports.outer, "127.0.0.1"), "listening");
    await Promise.all(this.#ports.brokers.map((_, nodeId) => this.#startBroker(nodeId)));
    await this.#startProxy();
    Object.assign(this.login, this.#servers.find(({ firstUser }) => firstUser)?.firstUser);
  }

  async #startBroker(nodeId: number): Promise<void> {
    const { brokers } = this.#ports;
    const { bootstrap } = this.clientOptions;
    this.#servers[nodeId] = await startServer({
      port: brokers[nodeId] ?? 0,
      dataDirectory: join(this.#directory, `${nodeId}`),
      logger: silentLogger,
      host: "127.0.0.1",
      secure: true,
      advertise: bootstrap,
      ...(brokers.length > 1 && {
        nodeId,
        advertise: `${bootstrap}/node/${nodeId}`,
        clusterSecret: "a-secret-of-many-characters",
        join: brokers.map((port) => `wss://127.0.0.1:${port}`),
        tlsCert: join(this.#directory, "brokers.pem"),
        tlsKey: join(this.#directory, "brokers.key"),
      }),
    });
  }

  async #startProxy(): Promise<void> {
    const { brokers, proxy } = this.#ports;
    const [block, start] =
      this.#proxy === "nginx"
        ? ([/```nginx\n(.*?)```/gs, startNginx] as const)
        : ([/```text\n(.*?)```/gs, startCaddy] as const);
    const blocks = [...readFileSync(page, "utf8").matchAll(block)];
    const text = (blocks[brokers.length > 1 ? 1 : 0]?.[1] ?? "")
      .replaceAll("/etc/proxy", this.#directory)
      .replace("listen 443", `listen 127.0.0.1:${proxy}`)
      .replace("https://log.example.com", `https://localhost:${proxy}`)
      .replace(
        /(\S*?)(one|two|three|127\.0\.0\.1):9092/g,
        (_, scheme: string, host: string) =>
          `${scheme}127.0.0.1:${brokers[Math.max(0, HOSTS.indexOf(host))]}`,
      );
    this.#stopProxy = await start(this.#directory, text);
    for (
      let left = 300;
      left > 0 && !(await this.post("hooks", "", false).catch(() => 0));
      left--
    ) {
      await sleep(100);
    }
  }

  #forward(outer: Socket): void {
    const chunks: Buffer[] = [];
    this.#traffic.set(outer, chunks);
    const inner = connect(this.#ports.proxy, "127.0.0.1");
    for (const [from, to] of [
      [outer, inner],
      [inner, outer],
    ] as const) {
      from.on("data", (chunk: Buffer) => chunks.push(chunk)).on("error", () => to.destroy());
      from.pipe(to);
    }
  }
}
