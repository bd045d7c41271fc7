// The cluster's quotas.

import { parseQuotas, storedQuotas } from "@millrace/controller";
import { quotaKeys } from "@millrace/protocol";
import type { Needs } from "../../broker-services.js";
import { quotaText } from "../../requests/audit-texts.js";
import { onCluster } from "../../requests/authorization.js";
import type { NativeOperation } from "../base/handler.js";

type Services = Needs<"controller">;

export const describeClientQuotas: NativeOperation<"describeClientQuotas", Services> = {
  authorize: onCluster("describeConfigs"),
  audit: "none",
  quota: "time",
  handle: ({ controller }) => ({
    body: {
      quotas: parseQuotas(storedQuotas(controller.image)).map(({ clientId, limits, user }) => ({
        user,
        clientId,
        limits: quotaKeys.flatMap((key) => {
          const value = limits[key];
          return value === undefined ? [] : [{ key, value }];
        }),
      })),
    },
  }),
};

export const alterClientQuotas: NativeOperation<"alterClientQuotas", Services> = {
  authorize: onCluster("alterConfigs"),
  audit: ({ quotas, validateOnly }) =>
    validateOnly
      ? []
      : quotas.map(({ changes, clientId, user }) => quotaText({ user, clientId }, changes)),
  quota: "time",
  async handle(broker, request) {
    await broker.controller.submit("alterClientQuotas", request);
    return { body: {} };
  },
};
