// Renders the Helm chart, and reads what a kubelet needs from the result.

import { execFileSync } from "node:child_process";
import { readFileSync } from "node:fs";
import { fileURLToPath } from "node:url";
import { parseAllDocuments } from "yaml";

export const NAMESPACE = "messaging";

export const inProject = (path: string): string =>
  fileURLToPath(new URL(`../../../../${path}`, import.meta.url));

export interface Probe {
  readonly httpGet: { readonly path: string; readonly scheme?: string };
  readonly initialDelaySeconds?: number;
  readonly periodSeconds: number;
  readonly timeoutSeconds?: number;
  readonly failureThreshold?: number;
}

interface Variable {
  readonly name: string;
  readonly value?: string;
  readonly valueFrom?: { readonly fieldRef?: { readonly fieldPath: string } };
}

export interface Container {
  readonly env: readonly Variable[];
  readonly livenessProbe: Probe;
  readonly readinessProbe: Probe;
  readonly lifecycle?: {
    readonly preStop: { readonly exec: { readonly command: readonly string[] } };
  };
}

export interface StatefulSetSpec {
  readonly serviceName: string;
  readonly replicas: number;
  readonly template: {
    readonly spec: {
      readonly terminationGracePeriodSeconds: number;
      readonly containers: readonly [Container];
    };
  };
}

export interface Manifest {
  readonly statefulSet: StatefulSetSpec;
  /** Whether the service for clients also leads to pods that are not ready. */
  readonly publishesUnreadyPods: boolean;
  /** The names that the chart asks cert-manager for. */
  readonly certificateNames: readonly string[];
}

export function parseManifest(text: string): Manifest {
  const objects = parseAllDocuments(text).map(
    (document) => document.toJS() as { kind: string; spec: unknown } | null,
  );
  const specOf = (kind: string): unknown => objects.find((object) => object?.kind === kind)?.spec;
  const certificate = specOf("Certificate") as { dnsNames: string[] } | undefined;
  const service = specOf("Service") as { publishNotReadyAddresses?: boolean };
  return {
    publishesUnreadyPods: service.publishNotReadyAddresses === true,
    statefulSet: specOf("StatefulSet") as StatefulSetSpec,
    certificateNames: certificate?.dnsNames ?? [],
  };
}

/** @param values each as `name=value` */
export function renderChart(values: readonly string[]): Manifest {
  const release = ["millrace", inProject("deploy/chart"), "--namespace", NAMESPACE];
  const parameters = ["template", ...release, ...values.flatMap((value) => ["--set", value])];
  const { HELM: helm = "helm" } = process.env;
  return parseManifest(execFileSync(helm, parameters, { encoding: "utf8" }));
}

/** Returns the variables of the image and the container, with each `$(NAME)` expanded. */
export function environmentOf(
  container: Container,
  { ordinal, secret }: { readonly ordinal: number; readonly secret: string },
): Record<string, string> {
  const fields: Readonly<Record<string, string>> = {
    "metadata.name": `millrace-${ordinal}`,
    "metadata.namespace": NAMESPACE,
    "metadata.labels['apps.kubernetes.io/pod-index']": String(ordinal),
    "metadata.labels['topology.kubernetes.io/zone']": `zone-${ordinal % 3}`,
  };
  const image = readFileSync(inProject("deploy/Dockerfile"), "utf8");
  const environment: Record<string, string> = {};
  for (const [, name = "", value = ""] of image.matchAll(/\b(MILLRACE_\w+)=(\S+)/g)) {
    environment[name] = value;
  }
  for (const { name, value, valueFrom } of container.env) {
    const field = valueFrom?.fieldRef?.fieldPath;
    environment[name] =
      value?.replace(/\$\((\w+)\)/g, (whole, other: string) => environment[other] ?? whole) ??
      (field === undefined ? secret : (fields[field] ?? ""));
  }
  return environment;
}
