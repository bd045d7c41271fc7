// Remembers this node's responses to the requests that change jobs. A client repeats such a request after
// a lost response, perhaps at another node. It then gets the first response, and no later job changes.

import { MillraceError, type RequestOf, type ResponseOf } from "@millrace/protocol";
import type { Needs } from "../../../../broker-services.js";

const REMEMBERED_MIN = 10_000;
const RECALL = { channel: "clients", timeoutMs: 8_000 } as const;

type RecallResponse = ResponseOf<"recallChange">;
type Change = keyof RecallResponse;
type Services = Needs<"controller" | "nodes">;

const NOTHING: RecallResponse = { changeJob: null, sweepJobs: null };

const nameOf = ({ groupId, requestId }: RequestOf<"recallChange">): string =>
  `${requestId} ${groupId}`;

export class RecentChanges {
  readonly #broker: Services;
  #newer = new Map<string, Promise<RecallResponse>>();
  #older = new Map<string, Promise<RecallResponse>>();

  constructor(broker: Services) {
    this.#broker = broker;
  }

  /** Runs `work`, unless a node has done so for this request. `work` throws only before it changes a job. */
  async once<Api extends Change>(
    api: Api,
    { groupId, isRepeat, requestId }: RequestOf<Change>,
    work: () => Promise<NonNullable<RecallResponse[Api]>>,
  ): Promise<NonNullable<RecallResponse[Api]>> {
    if (requestId === undefined) {
      return await work();
    }
    const request = { groupId, requestId };
    if (isRepeat) {
      const earlier = (await this.#askAll(request)).find((each) => each[api] !== null)?.[api];
      if (earlier) {
        return { ...earlier, isRecalled: true };
      }
    } else if (this.#find(nameOf(request)) !== undefined) {
      throw new MillraceError("REQUEST_TIMED_OUT", "the request has arrived after its own repeat");
    }
    const response = work();
    this.#remember(
      nameOf(request),
      response.then(
        (body) => ({ ...NOTHING, [api]: body }),
        () => NOTHING,
      ),
    );
    return await response;
  }

  /** Waits for a request that is under way. One that has not arrived yet will be refused. */
  recall(request: RequestOf<"recallChange">): Promise<RecallResponse> {
    const known = this.#find(nameOf(request)) ?? Promise.resolve(NOTHING);
    this.#remember(nameOf(request), known);
    return known;
  }

  /** A node that is away counts as one that has not had the request. */
  #askAll(request: RequestOf<"recallChange">): Promise<RecallResponse[]> {
    const { controller, nodes } = this.#broker;
    const running = [...controller.image.brokers.values()].filter(({ isFenced }) => !isFenced);
    return Promise.all(
      running.map(({ nodeId }) =>
        nodes.request(nodeId, "recallChange", request, RECALL).then(
          ({ body }) => body,
          () => NOTHING,
        ),
      ),
    );
  }

  #find(name: string): Promise<RecallResponse> | undefined {
    return this.#newer.get(name) ?? this.#older.get(name);
  }

  #remember(name: string, response: Promise<RecallResponse>): void {
    if (this.#newer.set(name, response).size >= REMEMBERED_MIN) {
      this.#older = this.#newer;
      this.#newer = new Map();
    }
  }
}
