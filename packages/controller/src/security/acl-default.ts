// What becomes of ACLs when a cluster begins to require logins (ADR 17). Pure.

import type { NodeId } from "@millrace/protocol";
import type { BrokerImage, MetadataImage } from "../image/metadata-image.js";
import type { MetadataRecord } from "../image/metadata-record.js";
import { inForceOf, reportOf, type StartUpValues } from "../image/start-up-values.js";
import { plainText, storedTable } from "../image/stored-table.js";
import type { Problem } from "../partitions/problem.js";
import { aclDecision, administrators, enforcementRecords } from "./acls.js";
import { userNames } from "./users.js";

/** Has a row while the brokers of an open cluster begin to require logins, one after another. */
export const loginRollout = storedTable({
  resource: "login-rollout",
  subject: "the start of required logins",
  rows: plainText,
  isRestored: false,
});
const KEY = "begun";

const requiresLogin = (report: StartUpValues | undefined): boolean =>
  report !== undefined && ("--require-login" in report || "--require-tls-client" in report);

const demandsOf = (image: MetadataImage, brokers: Iterable<BrokerImage>): boolean[] =>
  Array.from(brokers, (broker) => requiresLogin(reportOf(image, broker)));

/** Whether the cluster has never run, and was not restored from one that has. */
export const isNewCluster = (image: MetadataImage): boolean =>
  image.brokers.size === 0 &&
  image.topicsById.size === 0 &&
  inForceOf(image) === undefined &&
  userNames(image).length === 0;

interface LoginChange {
  /** The broker that registers, with its flags. */
  readonly registered?: {
    readonly broker: BrokerImage;
    readonly report: StartUpValues | undefined;
  };
  /** Brokers that have been down too long to have a say. */
  readonly absent?: readonly NodeId[];
}

/**
 * Returns the records that enforce ACLs when the last broker of an open cluster requires logins.
 * Only a change that happens entirely on this release counts, so that no upgrade locks anybody out.
 */
export function loginRolloutRecords(
  image: MetadataImage,
  { absent = [], registered }: LoginChange,
): MetadataRecord[] {
  const others = [...image.brokers.values()].filter(
    ({ isFenced, nodeId }) =>
      nodeId !== registered?.broker.nodeId && !(isFenced && absent.includes(nodeId)),
  );
  const before = demandsOf(image, image.brokers.values());
  const after = [
    ...demandsOf(image, others),
    ...(registered ? [requiresLogin(registered.report)] : []),
  ];
  const hasBegun = loginRollout.has(image, KEY);
  const counts =
    aclDecision(image) === "undecided" &&
    after.includes(true) &&
    (hasBegun || (before.length > 0 && !before.includes(true)));
  if (counts && after.includes(false)) {
    return hasBegun ? [] : [loginRollout.record(KEY, "true")];
  }
  return [
    ...(hasBegun ? [loginRollout.record(KEY, null)] : []),
    ...(counts && administrators(image).size > 0 ? enforcementRecords(image, true) : []),
  ];
}

export function undecidedAcls(image: MetadataImage): Problem[] {
  const demands = demandsOf(image, image.brokers.values());
  if (aclDecision(image) !== "undecided" || demands.length === 0 || demands.includes(false)) {
    return [];
  }
  const message =
    "Logins are required, but every user may do all that no ACL denies. Decide: give each user its ACLs and run `millrace acls enforce`, or run `millrace acls enforce --off`.";
  return [{ code: "acls-undecided", severity: "warning", message }];
}
