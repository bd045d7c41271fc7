// Changing configurations; what may be changed is the controller's decision.

import type { AlteredResource } from "@millrace/controller";
import { KEY_INDEX_KEY } from "@millrace/controller";
import type { RequestOf } from "@millrace/protocol";
import type { Needs } from "../../broker-services.js";
import { settingsText } from "../../requests/audit-texts.js";
import { clusterResource, topicResource } from "../../requests/authorization.js";
import type { Resource } from "../../security/access.js";
import { HiddenNames } from "../../security/hidden-names.js";
import { type NativeOperation, wireResult } from "../base/handler.js";
import { warnOfRetention } from "./history-retention.js";

type Services = Needs<"controller" | "extensions" | "partitions" | "runtime">;

export const configResource = (resource: {
  readonly name: string;
  readonly type: string;
}): Resource => (resource.type === "topic" ? topicResource(resource.name) : clusterResource);

export const alterConfigs: NativeOperation<"alterConfigs", Services> = {
  authorize: {
    topic: "alterConfigs",
    cluster: "alterConfigs",
    whole: ({ resources }) => resources.map(configResource),
  },
  audit: ({ resources, validateOnly }) =>
    validateOnly
      ? []
      : resources.map(({ name, operations, type }) =>
          settingsText(
            name === "" ? type : `${type}:${name}`,
            operations.map(({ key, operation, value }) => ({
              key,
              value: operation === "delete" ? null : (value ?? ""),
            })),
          ),
        ),
  quota: "time",
  async handle(broker, request, { access }) {
    const altered = await alter(broker, request);
    const hidden = new HiddenNames(broker.controller.image, access);
    // The refusal of a default names the topic with which it conflicts.
    const shown = (resource: (typeof altered)[number]): typeof resource =>
      resource.type === "cluster" && resource.message
        ? { ...resource, message: hidden.text(resource.message) }
        : resource;
    return {
      body: {
        resources: altered.map((resource, index) => ({
          type: resource.type,
          name: resource.name,
          ...wireResult(shown(resource)),
          ...(changesHistory(request, index) &&
            resource.error === "NONE" &&
            warnOfRetention(broker, resource.name)),
        })),
      },
    };
  },
};

const historyKeys = new Set([KEY_INDEX_KEY, "cleanup.policy", "retention.bytes", "retention.ms"]);

function changesHistory(
  { resources, validateOnly }: RequestOf<"alterConfigs">,
  index: number,
): boolean {
  const resource = resources[index];
  return (
    !validateOnly &&
    resource?.type === "topic" &&
    resource.operations.some(({ key }) => historyKeys.has(key))
  );
}

/** The check of a topic's records can turn `key.index` off again, and the caller must learn that. */
async function alter(
  { controller, extensions }: Services,
  request: RequestOf<"alterConfigs">,
): Promise<AlteredResource[]> {
  const altered = [...(await controller.submit("alterConfigs", request))];
  const checks = request.resources.flatMap(({ name, operations }, index) => {
    const resource = altered[index];
    const turnsOn = operations.some(
      ({ key, value }) => key === KEY_INDEX_KEY && value?.trim().toLowerCase() === "true",
    );
    const report = (message: string | undefined): void => {
      if (message !== undefined) {
        altered[index] = { type: "topic", name, error: "INVALID_CONFIG", message };
      }
    };
    const isChecked = turnsOn && resource?.error === "NONE" && !request.validateOnly;
    return isChecked ? (extensions.keyCheckProblem?.(name).then(report) ?? []) : [];
  });
  await Promise.all(checks);
  return altered;
}
