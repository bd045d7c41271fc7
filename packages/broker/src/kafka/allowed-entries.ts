// Authorizes the entries of a Kafka request one by one. The handler gets the permitted entries, and
// the response gets each refusal at its entry's position.

import type { ApiName, RequestOf, ResponseInput } from "@millrace/kafka-protocol";
import { MillraceError, NAMES_MAX } from "@millrace/protocol";
import type { BrokerServices } from "../broker-services.js";
import { resolveTopicIds } from "../requests/authorization.js";
import { convertEach, longListEntries, runSliced, withStableRights } from "../requests/slices.js";
import type { Access, Resource } from "../security/access.js";
import { problemOf } from "./translation/errors.js";
import type { KafkaCall, KafkaOperation, KafkaResponse } from "./translation/handler.js";

type Fields = Readonly<Record<string, unknown>>;
type Lists = Readonly<Record<string, readonly unknown[] | null>>;

/** Returns the operation with a handler that applies `authorize.entries` first. */
export function withEntryChecks<N extends ApiName>(
  operation: KafkaOperation<N, BrokerServices>,
): KafkaOperation<N, BrokerServices> {
  const { entries } = operation.authorize;
  if (entries === undefined) {
    return operation;
  }
  return {
    ...operation,
    handle(broker, request, call) {
      const resources = entries.flatMap(({ list, resource }) =>
        ((request as Lists)[list] ?? []).flatMap((entry) => resource(entry as never) ?? []),
      );
      const serve = () => serveAllowed(broker, operation, request, call);
      return resolveTopicIds(broker, resources)?.then(serve) ?? serve();
    },
  };
}

/** The answers to a refused entry; undefined if the entry is served. */
type Refusal = readonly unknown[] | undefined;

function serveAllowed<N extends ApiName>(
  broker: BrokerServices,
  operation: KafkaOperation<N, BrokerServices>,
  request: RequestOf<N>,
  call: KafkaCall,
): KafkaResponse<N> | Promise<KafkaResponse<N>> {
  const { entries: lists = [] } = operation.authorize;
  const nothing = Object.fromEntries(lists.map(({ list }) => [list, []]));
  const all = lists.flatMap((of) =>
    ((request as Lists)[of.list] ?? []).map((entry) => ({ of, entry })),
  );
  const refusalOf = ({ entry, of }: (typeof all)[number]): Refusal => {
    const touched = of.resource(entry as never);
    const problem = touched && call.access.problemWith(touched);
    if (problem === undefined) {
      return undefined;
    }
    const alone: Fields = { ...(request as Fields), ...nothing, [of.list]: [entry] };
    const answer = operation.refuse(alone as RequestOf<N>, problemOf(problem), call.version);
    return (answer as Lists)[of.answers] ?? [];
  };
  const serve = (refusals: readonly Refusal[]): KafkaResponse<N> | Promise<KafkaResponse<N>> => {
    if (refusals.every((refusal) => refusal === undefined)) {
      return operation.handle(broker, request, call);
    }
    const allowed: Record<string, unknown[]> = Object.fromEntries(
      lists.map(({ list }) => [list, []]),
    );
    const places: Record<string, Refusal[]> = Object.fromEntries(
      lists.map(({ answers }) => [answers, []]),
    );
    for (const [index, { entry, of }] of all.entries()) {
      places[of.answers]?.push(refusals[index]);
      if (refusals[index] === undefined) {
        allowed[of.list]?.push(entry);
      }
    }
    const rest: Fields = { ...(request as Fields), ...allowed };
    const answer = operation.handle(broker, rest as RequestOf<N>, call);
    return answer instanceof Promise
      ? answer.then((later) => withRefusals<N>(later, places, call))
      : withRefusals<N>(answer, places, call);
  };
  // A slice, or a request that is too short for slices, must start at once to keep its order.
  const refusals =
    all.length <= longListEntries()
      ? all.map(refusalOf)
      : runSliced(
          withStableRights(call.access, () => convertEach(all, refusalOf)),
          call.caller.steps(),
        );
  return refusals instanceof Promise ? refusals.then(serve) : serve(refusals);
}

/** @param places for each list of the response, the refusal of each entry */
function withRefusals<N extends ApiName>(
  answer: KafkaResponse<N>,
  places: Readonly<Record<string, readonly Refusal[]>>,
  call: KafkaCall,
): KafkaResponse<N> {
  if (answer === undefined) {
    // There is no response to say it in.
    call.disconnect("a request with acks=0 names a forbidden topic: add an ACL for it");
    return undefined;
  }
  const completed: Record<string, unknown> = { ...(answer as Fields) };
  for (const [answers, refusals] of Object.entries(places)) {
    // The next one is the last.
    const served = [...((completed[answers] as readonly unknown[]) ?? [])].reverse();
    const merged = refusals.flatMap((refusal) => refusal ?? served.splice(-1));
    completed[answers] = [...merged, ...served.reverse()];
  }
  return completed as ResponseInput<N>;
}

/**
 * Limits a list whose permitted entries have large answers.
 * @throws MillraceError `INVALID_REQUEST` if those have more than `NAMES_MAX` different names
 */
export function refuseTooMany<Entry>(
  entries: readonly Entry[],
  {
    access,
    nameOf,
    resource,
  }: {
    readonly access: Access;
    readonly nameOf: (entry: Entry) => string;
    readonly resource: (entry: Entry) => Resource;
  },
): void {
  const names = new Set<string>();
  for (const entry of entries.length > NAMES_MAX ? entries : []) {
    if (!access.problemWith(resource(entry)) && names.add(nameOf(entry)).size > NAMES_MAX) {
      throw new MillraceError("INVALID_REQUEST", `name at most ${NAMES_MAX} resources at once`);
    }
  }
}
