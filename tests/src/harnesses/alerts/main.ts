// npm run verify -- alerts
//
// Tests each shipped alert in Prometheus, for firing and for staying silent. Its promtool evaluates the
// unchanged rules on the scrapes of each scene, and its server then watches a broker's process.

import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { commandOptions } from "../../support/command/options.js";
import { scratchFolder } from "../../support/command/scratch.js";
import { loadModules } from "../sim/everything/load-modules.js";
import { firedLive, playLive } from "./live.js";
import { record, SCRAPE_SECONDS, type Scene } from "./recording.js";
import { scenes } from "./scenes.js";

const LIVE = "a live broker";

const { only = "" } = commandOptions("alerts", "The shipped alerts in Prometheus.", {
  only: { kind: "text", help: "plays the scenes whose names have this text" },
});
const rulesFile = fileURLToPath(
  new URL("../../../../apps/broker/monitoring/alerts.yml", import.meta.url),
);
const rules = readFileSync(rulesFile, "utf8");
const folder = scratchFolder("alerts");

/** Returns promtool's complaint; undefined if exactly the scene's alerts have fired. */
async function complaintOf(scene: Scene): Promise<string | undefined> {
  const { scrapeCount, series } = await record(scene);
  const isUsed = (name: string): boolean => rules.includes(name.slice(0, name.indexOf("{")));
  const interval = `${SCRAPE_SECONDS}s`;
  const test = {
    interval,
    input_series: [...series]
      .filter(([name]) => isUsed(name))
      .map(([name, values]) => ({ series: name, values })),
    promql_expr_test: [
      {
        expr: 'group by (alertname) (count_over_time(ALERTS{alertstate="firing"}[1d]))',
        eval_time: `${(scrapeCount - 1) * SCRAPE_SECONDS}s`,
        exp_samples: scene.fires.map((name) => ({ labels: `{alertname="${name}"}`, value: 1 })),
      },
    ],
  };
  const file = join(folder, "test.yml");
  writeFileSync(
    file,
    JSON.stringify({ rule_files: [rulesFile], evaluation_interval: interval, tests: [test] }),
  );
  const { error, status, stderr, stdout } = spawnSync("promtool", ["test", "rules", file], {
    encoding: "utf8",
  });
  return status === 0 ? undefined : (error?.message ?? stdout + stderr);
}

assert.deepEqual(
  new Set([...scenes.flatMap(({ fires }) => fires), ...firedLive]),
  new Set(Array.from(rules.matchAll(/- alert: (\w+)/g), ([, name]) => name)),
  "each alert needs a scene in which it fires",
);
await loadModules();
for (const scene of scenes.filter(({ name }) => name.includes(only))) {
  const complaint = await complaintOf(scene).catch(String);
  console.log(
    `${scene.name}: ${complaint === undefined ? scene.fires.join(", ") || "silent" : `FAILED\n${complaint}`}`,
  );
  if (complaint !== undefined) {
    process.exitCode = 1;
  }
}
if (LIVE.includes(only)) {
  await playLive(rules, folder);
  console.log(`${LIVE}: ${firedLive.join(", ")}`);
}
