// A Prometheus server scrapes a broker's process. That shows that it accepts the shipped rules and the
// broker's page, and covers the alert whose figure only a real process has.

import { spawn } from "node:child_process";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { silentLogger } from "@millrace/runtime";
import { defineQueue, Millrace } from "millrace";
import { BrokerProcess, killAtExit } from "../../support/process/broker-process.js";
import { freePort } from "../../support/process/ports.js";
import { until } from "../../support/process/until.js";

export const firedLive = ["MillraceDeadLetters", "MillraceEventLoopStalls", "MillraceNodeGone"];

const POLL = { pollMs: 500, timeoutMs: 120_000 };

export async function playLive(rules: string, folder: string): Promise<void> {
  const broker = await BrokerProcess.start({ dataDirectory: join(folder, "broker") });
  const [address, config] = [`127.0.0.1:${await freePort()}`, join(folder, "prometheus.yml")];
  // The scenes in virtual time check for how long each rule waits.
  writeFileSync(join(folder, "quick.yml"), rules.replaceAll(/for: \w+/g, "for: 2s"));
  const settings = {
    global: { scrape_interval: "2s", evaluation_interval: "1s" },
    rule_files: ["quick.yml"],
    scrape_configs: [
      { job_name: "millrace", static_configs: [{ targets: [`127.0.0.1:${broker.port}`] }] },
    ],
  };
  writeFileSync(config, JSON.stringify(settings));
  const prometheus = spawn(
    "prometheus",
    [
      `--config.file=${config}`,
      `--storage.tsdb.path=${join(folder, "series")}`,
      `--web.listen-address=${address}`,
    ],
    { stdio: "ignore" },
  );
  killAtExit(prometheus);
  const holds = (query: string): Promise<boolean> =>
    fetch(`http://${address}/api/v1/query?query=${encodeURIComponent(query)}`)
      .then((response) => response.json() as Promise<{ data: { result: unknown[] } }>)
      .then(
        ({ data }) => data.result.length > 0,
        () => false,
      );
  const fires = (name: string): Promise<void> =>
    until(name, () => holds(`ALERTS{alertname="${name}",alertstate="firing"}`), POLL);
  const client = new Millrace({ bootstrap: broker.url, logger: silentLogger });
  try {
    await until("a scrape", () => holds("millrace_storage_free_bytes > 0"), POLL);
    const queue = client.queue(defineQueue("charges"));
    await queue.add(1);
    void queue.work((job) => job.reject(new Error("the key is wrong")));
    await fires("MillraceDeadLetters");
    for (let stall = 0; stall < 6; stall++) {
      process.kill(broker.pid, "SIGSTOP");
      await sleep(1_500);
      process.kill(broker.pid, "SIGCONT");
      await sleep(1_500);
    }
    await fires("MillraceEventLoopStalls");
    await client.close();
    await broker.kill();
    await fires("MillraceNodeGone");
  } finally {
    prometheus.kill("SIGKILL");
    await broker.kill();
  }
}
