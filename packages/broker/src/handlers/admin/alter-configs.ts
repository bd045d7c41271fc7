// Changing configurations; what may be changed is the controller's decision.

import type { Needs } from "../../broker-services.js";
import { settingsText } from "../../requests/audit-texts.js";
import { clusterResource, topicResource } from "../../requests/authorization.js";
import type { Resource } from "../../security/access.js";
import { type NativeOperation, wireResult } from "../base/handler.js";

type Services = Needs<"controller">;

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
  async handle(broker, request) {
    const altered = await broker.controller.submit("alterConfigs", request);
    return {
      body: {
        resources: altered.map((resource) => ({
          type: resource.type,
          name: resource.name,
          ...wireResult(resource),
        })),
      },
    };
  },
};
