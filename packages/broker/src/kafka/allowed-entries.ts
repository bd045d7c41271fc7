// Authorizes the entries of a Kafka request one by one. The handler gets the permitted entries, and
// the response gets each refusal at its entry's position.

import type { ApiName, RequestOf, ResponseInput } from "@millrace/kafka-protocol";
import type { BrokerServices } from "../broker-services.js";
import { resolveTopicIds } from "../requests/authorization.js";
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
      const catchingUp = resolveTopicIds(broker, resources)?.then(() => call.access.refresh());
      return catchingUp === undefined ? serve() : catchingUp.then(serve);
    },
  };
}

function serveAllowed<N extends ApiName>(
  broker: BrokerServices,
  operation: KafkaOperation<N, BrokerServices>,
  request: RequestOf<N>,
  call: KafkaCall,
): KafkaResponse<N> | Promise<KafkaResponse<N>> {
  const { entries = [] } = operation.authorize;
  const allowed: Record<string, readonly unknown[]> = {};
  /** By the response's list: the refusal of each entry; undefined: it is served. */
  const places: Record<string, (readonly unknown[] | undefined)[]> = {};
  let isAllowed = true;
  const nothing = Object.fromEntries(entries.map(({ list }) => [list, []]));
  for (const { answers, list, resource } of entries) {
    const all = (request as Lists)[list] ?? [];
    const refusals = places[answers] ?? [];
    places[answers] = refusals;
    allowed[list] = all.filter((entry) => {
      const touched = resource(entry as never);
      const problem = touched === undefined ? undefined : call.access.problemWith(touched);
      if (problem === undefined) {
        refusals.push(undefined);
      } else {
        const alone: Fields = { ...(request as Fields), ...nothing, [list]: [entry] };
        const answer = operation.refuse(
          alone as RequestOf<N>,
          problemOf(problem),
          call.version,
        ) as Lists;
        refusals.push(answer[answers] ?? []);
        isAllowed = false;
      }
      return problem === undefined;
    });
  }
  if (isAllowed) {
    return operation.handle(broker, request, call);
  }
  const complete = (answer: KafkaResponse<N>): KafkaResponse<N> => {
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
  };
  const rest: Fields = { ...(request as Fields), ...allowed };
  const answer = operation.handle(broker, rest as RequestOf<N>, call);
  return answer instanceof Promise ? answer.then(complete) : complete(answer);
}
