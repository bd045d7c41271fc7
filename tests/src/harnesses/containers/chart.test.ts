import { execFileSync } from "node:child_process";
import { cpSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { describe, expect, onTestFinished, test } from "vitest";
import { parseAllDocuments } from "yaml";
import { lacksTool } from "../../support/process/tools.js";
import { inProject } from "./chart.js";

const { HELM: helm = "helm" } = process.env;

/** Renders the chart as a dependency of the release "shop". `lookup` finds the StatefulSet `running`. */
function render(values: object, running?: { metadata: { name: string } }) {
  const parent = mkdtempSync(join(tmpdir(), "millrace-chart-"));
  onTestFinished(() => rmSync(parent, { recursive: true }));
  cpSync(inProject("deploy/chart"), join(parent, "charts/millrace"), { recursive: true });
  const checks = join(parent, "charts/millrace/templates/checks.yaml");
  const lookup = /lookup "apps\/v1" "StatefulSet" \S+ (\S+)/g;
  writeFileSync(checks, readFileSync(checks, "utf8").replace(lookup, "dig $1 dict .Values.global"));
  const dependencies = [{ name: "millrace", version: "*", condition: "millrace.enabled" }];
  const chart = { apiVersion: "v2", name: "shop", version: "1.0.0", dependencies };
  const global = running === undefined ? {} : { [running.metadata.name]: running };
  writeFileSync(join(parent, "Chart.yaml"), JSON.stringify(chart));
  writeFileSync(
    join(parent, "values.yaml"),
    JSON.stringify({ global, millrace: { secure: { enabled: false }, ...values } }),
  );
  const text = execFileSync(helm, ["template", "shop", parent], {
    encoding: "utf8",
    stdio: "pipe",
  });
  return parseAllDocuments(text).map((document) => document.toJS());
}

const statefulSet = (...given: Parameters<typeof render>) =>
  render(...given).find(({ kind }) => kind === "StatefulSet");

const withReadyPods = (readyReplicas?: number) => ({
  ...statefulSet({}),
  status: { readyReplicas },
});

describe.skipIf(lacksTool(helm, "version"))("the chart", () => {
  test("keeps the names from which volumes and addresses are derived", () => {
    expect(statefulSet({ enabled: true })).toMatchObject({
      metadata: { name: "shop" },
      spec: { serviceName: "shop-nodes", volumeClaimTemplates: [{ metadata: { name: "data" } }] },
    });
    expect(statefulSet({}).spec.selector).toEqual({ matchLabels: { app: "shop" } });
  });

  test.each([{}, { secure: { enabled: true, certificateSecret: "tls" } }])(
    "mounts further volumes, and listens on IPv6 too: %j",
    (values) => {
      const volume = { name: "keys", configMap: { name: "issuer-keys" } };
      const mount = { name: "keys", mountPath: "/etc/millrace/keys" };
      const { containers, volumes } = statefulSet({
        ...values,
        volumes: [volume],
        volumeMounts: [mount],
      }).spec.template.spec;
      expect(volumes).toContainEqual(volume);
      expect(containers[0].volumeMounts).toContainEqual(mount);
      expect(containers[0].volumeMounts).toHaveLength(volumes.length + 1);
      expect(containers[0].env).toContainEqual({ name: "MILLRACE_HOST", value: "::" });
    },
  );

  test("names the host once if `env` has it, because Helm 4 refuses a repeated name", () => {
    const host = { name: "MILLRACE_HOST", value: "0.0.0.0" };
    const [{ env }] = statefulSet({ env: [host] }).spec.template.spec.containers;
    expect(env.filter(({ name }) => name === host.name)).toEqual([host]);
  });

  test("waives logins only if the values say so", () => {
    expect(() => render({ secure: {} })).toThrow("secure.enabled is required");
    const waivers = (values) =>
      statefulSet(values).spec.template.spec.containers[0].env.filter(({ name }) =>
        name.includes("INSECURE"),
      );
    expect(waivers({ secure: { enabled: true, certificateSecret: "tls" } })).toEqual([]);
    expect(waivers({ secure: { enabled: false } })).toMatchObject([{ value: "true" }]);
    expect(readFileSync(inProject("deploy/Dockerfile"), "utf8")).not.toContain("INSECURE_LISTEN=");
  });

  test("renders nothing when its parent turns it off", () => {
    expect(render({ enabled: false })).toEqual([]);
  });

  test("with fullnameOverride, uses the release's name only for the label instance", () => {
    const objects = render({
      fullnameOverride: "queue",
      admissionPolicy: true,
      secure: { enabled: true, issuer: { name: "ca" } },
      external: { enabled: true, domain: "example.com" },
      networkPolicy: { enabled: true },
      prometheus: { enabled: true, loginSecret: "login" },
    });
    expect(objects).toHaveLength(14);
    expect(JSON.stringify(objects)).not.toMatch(/(?<!instance":")shop/);
  });

  test("refuses a name that is invalid, or that would leave the volumes behind", () => {
    expect(() => render({ fullnameOverride: "My.Queue" })).toThrow("cannot be named");
    expect(() => render({ fullnameOverride: "queue" }, withReadyPods(3))).toThrow("empty volumes");
  });

  test("leads the bootstrap address to pods that are not ready, and has a service without them", () => {
    const services = render({}).filter(({ kind }) => kind === "Service");
    expect(
      services.map(({ metadata, spec }) => [metadata.name, spec.publishNotReadyAddresses]),
    ).toEqual([
      ["shop", true],
      ["shop-ready", undefined],
      ["shop-nodes", true],
    ]);
  });

  test("refuses to restart the pods while one is not ready", () => {
    const running = withReadyPods(2);
    expect(() => render({ image: { tag: "next" } }, running)).toThrow("only 2 of the 3 pods");
    const ofEarlierChart = { ...running, metadata: { name: "shop" } };
    expect(() => render({}, ofEarlierChart)).toThrow("only 2 of the 3 pods");
  });

  test.each([
    ["all pods are ready", 3, {}],
    ["no pod is ready", undefined, {}],
    ["it is the repair", 2, { upgradeWhileNotReady: true }],
  ])("takes a new image if %s", (_, ready, values) => {
    const { spec } = statefulSet({ image: { tag: "next" }, ...values }, withReadyPods(ready));
    expect(spec.template.spec.containers[0].image).toMatch(/:next$/);
  });

  test("adds brokers beside a pod that is not ready, and restarts none for that", () => {
    const running = withReadyPods(2);
    expect(statefulSet({ replicas: 5 }, running).spec).toEqual({ ...running.spec, replicas: 5 });
  });

  test.each([
    [600, 660, "600"],
    [0, 60, undefined],
  ])("stopWaitSeconds=%i gives a grace period of %i", (stopWaitSeconds, grace, argument) => {
    const { spec } = statefulSet({ stopWaitSeconds }).spec.template;
    expect(spec.terminationGracePeriodSeconds).toBe(grace);
    expect(spec.containers[0].lifecycle?.preStop.exec.command.at(-2)).toBe(argument);
  });
});
