// Turns a ConsumerGroupHeartbeat into the settings that the coordinator stores. A Kafka client
// sends only the fields that have changed. Its regular expression is resolved here, at every
// heartbeat, because the topics that it covers depend on the client's permissions.

import type { HeartbeatRequest } from "@millrace/groups";
import type { RequestOf } from "@millrace/kafka-protocol";
import { MillraceError, topicNameProblem } from "@millrace/protocol";
import type { Needs } from "../../broker-services.js";
import type { CallConnection } from "../../handlers/base/handler.js";
import type { KafkaCall } from "../translation/handler.js";
import { compileRegex } from "../translation/regular-expressions.js";

type Services = Needs<"controller" | "groups">;

type Subscription = Pick<HeartbeatRequest, "regex" | "settings">;

/** The native protocol's limit for one member. */
const TOPICS_MAX = 10_000;

interface Matcher {
  readonly source: string;
  readonly test: (topic: string) => boolean;
  /** The results for the topics that existed at the last heartbeat. */
  known: ReadonlyMap<string, boolean>;
}

/** A consumer has its own connection to its coordinator, so one matcher for each is enough. */
const matchers = new WeakMap<CallConnection, Matcher>();

/** Returns each name once. As in Kafka, an illegal name is no error: it matches no topic. */
export const legalNames = (names: readonly string[]): string[] =>
  [...new Set(names)].filter((name) => topicNameProblem(name) === undefined);

/** Returns the topics that match and that the client may read. Internal topics never match. */
async function matchingTopics(
  broker: Services,
  source: string,
  { access, caller }: KafkaCall,
): Promise<string[]> {
  let matcher = matchers.get(caller);
  if (matcher?.source !== source) {
    matcher = { source, test: await compileRegex(source), known: new Map() };
    matchers.set(caller, matcher);
  }
  const steps = caller.steps();
  const results = new Map<string, boolean>();
  for (const { isInternal, name } of [...broker.controller.image.topicsByName.values()]) {
    const known = matcher.known.get(name);
    results.set(name, known ?? (!isInternal && matcher.test(name)));
    if (known === undefined) {
      await steps.next();
    }
  }
  matcher.known = results;
  return [...results.keys()].filter(
    (name) => results.get(name) && access.problem("topic", name) === undefined,
  );
}

/**
 * Returns the member's settings after this heartbeat; `settings` is null if they stay as they are.
 * @throws MillraceError `INVALID_REQUEST`, or Kafka's `INVALID_REGULAR_EXPRESSION`
 */
export async function subscriptionAfter(
  broker: Services,
  request: RequestOf<"consumerGroupHeartbeat">,
  call: KafkaCall,
): Promise<Subscription> {
  const { groupId, instanceId, rebalanceTimeoutMs, serverAssignor } = request;
  const { subscribedTopicNames, subscribedTopicRegex } = request;
  const isJoining = request.memberEpoch === 0;
  const before = isJoining ? undefined : broker.groups.of(groupId).subscriptionOf(request);
  const source = subscribedTopicRegex ?? before?.regex?.source ?? "";
  const isChanged = [subscribedTopicNames, subscribedTopicRegex, serverAssignor].some(
    (field) => field !== null,
  );
  if (!isJoining && (before === undefined || (!isChanged && source === ""))) {
    return { settings: null };
  }
  const named = legalNames(
    subscribedTopicNames ?? before?.regex?.named ?? before?.settings?.topics ?? [],
  );
  const matching = source === "" ? [] : await matchingTopics(broker, source, call);
  const topics = [...new Set([...named, ...matching.sort()])];
  if (topics.length > TOPICS_MAX) {
    throw new MillraceError(
      "INVALID_REQUEST",
      `the subscription covers ${topics.length} topics: narrow it to at most ${TOPICS_MAX}`,
    );
  }
  return {
    regex: source === "" ? undefined : { source, named },
    settings: {
      topics,
      pattern: null,
      instanceId: instanceId ?? before?.settings?.instanceId ?? null,
      assignor: serverAssignor ?? before?.settings?.assignor ?? null,
      sessionTimeoutMs: 0,
      rebalanceTimeoutMs:
        rebalanceTimeoutMs >= 0 ? rebalanceTimeoutMs : (before?.settings?.rebalanceTimeoutMs ?? 0),
    },
  };
}
