// Serves what the caller may touch, and puts the refusals of the rest into its response, each at its place.

import type { ApiName, RequestOf, ResponseInput } from "@millrace/kafka-protocol";
import type { BrokerServices } from "../broker-services.js";
import { type KafkaRight, kafkaRights } from "../security/rights.js";
import { problemOf } from "./errors.js";
import type { KafkaCall, KafkaHandler } from "./handler.js";

type Fields = Readonly<Record<string, unknown>>;
type Lists = Readonly<Record<string, readonly unknown[] | null>>;
type Answer<N extends ApiName> = ResponseInput<N> | undefined;

/** @throws MillraceError when the caller may not do it at all */
export function serveAllowed<N extends ApiName>(
  broker: BrokerServices,
  { handler, name, request }: { name: N; handler: KafkaHandler<N>; request: RequestOf<N> },
  call: KafkaCall,
): Answer<N> | Promise<Answer<N>> {
  const { entries = [], whole }: KafkaRight<N> = kafkaRights[name];
  if (whole !== undefined) {
    call.access.demand(whole(request));
  }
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
        const answer = handler.refuse(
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
    return handler.serve(broker, request, call);
  }
  const complete = (answer: Answer<N>): Answer<N> => {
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
  const answer = handler.serve(broker, rest as RequestOf<N>, call);
  return answer instanceof Promise ? answer.then(complete) : complete(answer);
}
