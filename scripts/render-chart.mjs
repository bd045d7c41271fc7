// npm run chart [-- --check]
//
// Writes the two generated files of deploy/: the chart's copy of the alert rules, because Helm reads
// no file outside a chart, and kubernetes.yaml, which is the chart with its default values.
// `--check` writes nothing, and exits with 1 if a file is out of date. HELM names the program.

import { spawnSync } from "node:child_process";
import { readFileSync, writeFileSync } from "node:fs";
import { fileURLToPath } from "node:url";
import { parseArgs } from "node:util";

const { values: flags } = parseArgs({ options: { check: { type: "boolean" } } });
const pathOf = (name) => fileURLToPath(new URL(`../${name}`, import.meta.url));

const HEADER = `# Three brokers without TLS and logins, for a trusted network. docs/operate/kubernetes.md explains them,
# and how to get a secure cluster. Replace the image below with your own, and then run:
#
#   kubectl create secret generic millrace --from-literal=secret="$(openssl rand -hex 32)"
#   kubectl apply --filename kubernetes.yaml
#
# If you applied this file of release 0.5.0 or earlier, first read "Move from the manifest of 0.5.0"
# in CHANGELOG.md.
# Drain a broker before you lower \`replicas\`: nothing in this file checks that.
#
# \`npm run chart\` generates this file from deploy/chart.
`;

/** @param {string} name @param {string} content */
function update(name, content) {
  if (!flags.check) {
    writeFileSync(pathOf(name), content);
  } else if (readFileSync(pathOf(name), "utf8") === content) {
    console.log(`${name} is up to date`);
  } else {
    console.error(`${name} is out of date: run npm run chart`);
    process.exitCode = 1;
  }
}

/** @returns {string} */
function render() {
  const { HELM: helm = "helm" } = process.env;
  const parameters = ["template", "millrace", pathOf("deploy/chart"), "--set=secure.enabled=false"];
  const { error, status, stderr, stdout } = spawnSync(helm, parameters, { encoding: "utf8" });
  if (status !== 0) {
    console.error(error === undefined ? stderr : `${helm} cannot be run: ${error.message}`);
    process.exit(1);
  }
  // Releases of Helm differ in their blank lines.
  return stdout.replace(/^(# Source: .*)?\n/gm, "");
}

const alerts = "apps/broker/monitoring/alerts.yml";
update(
  "deploy/chart/files/alerts.yml",
  `# \`npm run chart\` copies this file from ${alerts}.\n${readFileSync(pathOf(alerts), "utf8")}`,
);
update("deploy/kubernetes.yaml", HEADER + render());
