// An operator's changes to a mirror. Each stores a new state, and the planner does the rest.

import type { MetadataImage } from "@millrace/controller";
import { type Mirror, mirrorsOf } from "@millrace/controller";
import {
  isMillraceError,
  MillraceError,
  type RequestOf,
  type ResponseOf,
} from "@millrace/protocol";
import { rewindableCut } from "../../../cuts/stored-cut.js";
import { removeMirror } from "../as-source.js";
import { emptySelection } from "../notes.js";
import { isInactive, stateAfter } from "../phases.js";
import { isKafka } from "../sources/settings.js";
import { isReversing, topicsOf, withSchemaScope } from "../topics.js";
import type { MirrorServices } from "../workers/worker.js";
import { createMirror, describeRemote, refusal } from "./begin-mirror.js";
import { reverseMirror } from "./reverse-mirror.js";

type Request = RequestOf<"alterMirror">;
type State = Mirror["state"];

/** The planner's own changes can come between reading a mirror and storing it. */
const ATTEMPTS_MAX = 20;

export async function alterMirror(
  services: MirrorServices,
  request: Request,
): Promise<ResponseOf<"alterMirror">> {
  const { action } = request;
  const change = action === "create" ? createMirror : action === "reverse" ? reverseMirror : alter;
  for (let attempt = 1; ; attempt++) {
    await services.broker.freshMetadata.whenCurrent();
    try {
      return (await change(services, request)) ?? {};
    } catch (error) {
      const isRace = isMillraceError(error) && error.code === "INVALID_UPDATE_VERSION";
      if (!isRace || attempt === ATTEMPTS_MAX) {
        throw error;
      }
    }
  }
}

async function alter(services: MirrorServices, request: Request): Promise<void> {
  const { broker, own, secrets } = services;
  const { image } = broker.controller;
  const { action, name } = request;
  const mirror = mirrorsOf(image).get(name);
  if (mirror === undefined) {
    throw new MillraceError("RESOURCE_NOT_FOUND", `there is no mirror ${name}`);
  }
  if (action === "delete" && (isInactive(mirror) || mirror.isOutbound)) {
    await removeMirror(services, mirror);
    return;
  }
  const { bytesPerSecond, credentials } = action === "alter" ? request : mirror;
  const { groups = mirror.copiesGroups, schemas } = action === "alter" ? request : ({} as Request);
  const hasNewLogin = credentials !== null && credentials !== mirror.credentials;
  const changed = {
    ...withSchemaScope(mirror, schemas),
    state: nextState(image, mirror, action === "promoteConsistent" ? "promoteNow" : action),
    cutStep: action === "promoteConsistent" ? await rewindStep(services, mirror) : mirror.cutStep,
    copiesGroups: groups,
    failure: null,
    bytesPerSecond: bytesPerSecond ?? mirror.bytesPerSecond,
    credentials: credentials ?? mirror.credentials,
    sealedSecrets: hasNewLogin ? null : mirror.sealedSecrets,
  };
  if (hasNewLogin) {
    await describeRemote(broker, changed);
  }
  // An operator who resumes asks for a new comparison with the source.
  const topics = topicsOf(image, mirror, "copying")
    .filter(({ entry }) => action === "resume" && entry.divergence !== null)
    .map(({ entry, topic }) => ({ topicId: topic.topicId, entry: { ...entry, divergence: null } }));
  const leavesSchemaGap =
    changed.state === "promoting" && mirror.state !== "promoting" && !isKafka(mirror.address);
  await own.store(hasNewLogin ? await secrets.sealed(changed) : changed, {
    topics,
    leavesSchemaGap,
  });
}

/** @throws MillraceError `POLICY_VIOLATION` if the mirror cannot return to a cut */
async function rewindStep(
  { broker, cuts }: MirrorServices,
  mirror: Mirror,
): Promise<Mirror["cutStep"]> {
  const refused = (reason: string): MillraceError =>
    refusal(`cannot promote the mirror ${mirror.name} consistently: ${reason}`);
  if (mirror.cutStep === "rewind" || mirror.cutTimeMs !== null) {
    return mirror.cutStep;
  }
  if (mirror.state === "promoting" || mirror.state === "promoted") {
    throw refused("it was promoted without --consistent");
  }
  const { cut } = await cuts.read(mirror.name);
  if (rewindableCut(cut, broker.controller.image, mirror) === undefined) {
    throw refused(
      "it has no consistent moment of its source. That needs a Millrace source that is no mirror itself, and a mirror that has caught up. Promote it with --now alone, and reset its stream applications",
    );
  }
  return "rewind";
}

/** @throws MillraceError `POLICY_VIOLATION` if the mirror's state refuses the action */
function nextState(image: MetadataImage, mirror: Mirror, action: Request["action"]): State {
  const verb = action === "promoteNow" ? "promote" : action;
  const refused = (reason: string): MillraceError =>
    refusal(`cannot ${verb} the mirror ${mirror.name}: it is ${reason}`);
  const state = stateAfter(action, mirror.state);
  if (state === undefined) {
    const isDraining = mirror.state === "draining";
    throw refused(isDraining ? "draining; resume it to cancel the promotion" : mirror.state);
  }
  const isLeaving = state !== "running" && state !== "paused";
  if (isLeaving && mirror.isOutbound) {
    throw refused("outbound; delete it once its lag is 0");
  }
  if (isLeaving && state !== mirror.state && isReversing(image, mirror)) {
    throw refused("reversing; wait until it runs");
  }
  // A planned promotion asks the source for new topics first.
  if (state === "promoting" && state !== mirror.state && topicsOf(image, mirror).length === 0) {
    const reason = emptySelection(mirror);
    throw refused(`empty: ${mirror.notes.includes(reason) ? reason : "no topic has arrived yet"}`);
  }
  return state;
}
