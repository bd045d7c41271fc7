// The error of a broker whose list of features lacks the one that a request needs.

import { MillraceError } from "@millrace/protocol";

export const missingFeature = (purpose: string): MillraceError =>
  new MillraceError(
    "UNSUPPORTED_VERSION",
    `this broker was built without the feature for ${purpose}: use a complete build of Millrace`,
  );

/** Returns a feature's service. @throws MillraceError `UNSUPPORTED_VERSION` without the feature */
export function demandFeature<Service>(service: Service | undefined, purpose: string): Service {
  if (service === undefined) {
    throw missingFeature(purpose);
  }
  return service;
}
