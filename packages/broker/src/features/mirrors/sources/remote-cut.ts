// A cut of a mirror's source, as the mirror reads it from the source's brokers.

import type { ClusterClient } from "@millrace/client-core";
import type { NodeId, ResponseOf } from "@millrace/protocol";
import { type RequestOf, SCHEDULED_TOPIC } from "@millrace/protocol";
import { partitionKey } from "../../../util/partition-map.js";
import type { DelayChanges, DelayLogEnd } from "../../scheduling/shared.js";

type Taken = ResponseOf<"takeMirrorCut">;
type Reading = ResponseOf<"readMirrorCut">;
export type CutTopic = Taken["topics"][number];

/** The state of the source's coordinators and schedulers at the cut. */
export interface CutState {
  /** The producers whose open transactions are committed. */
  readonly committing: readonly number[];
  /** The open transactions that are not. */
  readonly undecided: Reading["open"];
  readonly positions: Reading["positions"];
  /** The queues whose positions the source has shortened. */
  readonly shortenedQueues: readonly string[];
  /** The deliveries whose records wait in the delay log although their target has them. */
  readonly arrived: Reading["deliveries"];
}

/** The first reading of a large coordinator's log takes a while. */
const longTimeout = { timeoutMs: 30_000 };

export class RemoteCut {
  readonly #client: ClusterClient;
  readonly #taken: Taken;
  #released: Promise<boolean> | undefined;

  private constructor(client: ClusterClient, taken: Taken) {
    this.#client = client;
    this.#taken = taken;
  }

  /** @throws MillraceError `UNSUPPORTED_VERSION` if the source takes no cuts of these topics */
  static async take(
    client: ClusterClient,
    request: RequestOf<"takeMirrorCut">,
  ): Promise<RemoteCut> {
    const { body } = await client.request("any", "takeMirrorCut", request, longTimeout);
    return new RemoteCut(client, body);
  }

  get timeMs(): number {
    return this.#taken.timeMs;
  }

  get topics(): CutTopic[] {
    return this.#taken.topics.filter(({ isInternal }) => !isInternal);
  }

  /** Undefined while the source has had no delayed record. */
  get schedule(): CutTopic | undefined {
    return this.#taken.topics.find(
      ({ isInternal, name }) => isInternal && name === SCHEDULED_TOPIC,
    );
  }

  async readState(): Promise<CutState> {
    const readings = await this.#askAll(false);
    const committing = new Set(readings.flatMap((it) => it.committing));
    const pending = readings
      .flatMap((it) => it.pending)
      .filter((it) => committing.has(it.producerId));
    const positions = new Map(
      [...readings.flatMap((it) => it.positions), ...pending.map((it) => it.position)].map(
        (position) => [`${partitionKey(position)} ${position.groupId}`, position],
      ),
    );
    const nameOf = (it: Reading["delivered"][number]): string =>
      `${partitionKey(it)} ${it.producerId} ${it.baseSequence}`;
    const delivered = new Set(readings.flatMap((it) => it.delivered).map(nameOf));
    return {
      committing: [...committing],
      undecided: readings.flatMap((it) => it.open).filter((it) => !committing.has(it.producerId)),
      positions: [...positions.values()],
      shortenedQueues: readings.flatMap((it) => it.shortenedQueues ?? []),
      arrived: readings.flatMap((it) => it.deliveries).filter((it) => delivered.has(nameOf(it))),
    };
  }

  /** Iterates over the changes of a partition of the delay log, from an offset to the cut. */
  async *changes(
    request: RequestOf<"readMirrorSchedule"> & { readonly end: DelayLogEnd },
  ): AsyncGenerator<DelayChanges> {
    const nodeId = this.schedule?.partitions[request.partition]?.leaderId ?? -1;
    for (let { offset } = request; offset < request.end.endOffset;) {
      const page = { ...request, offset };
      const { body } = await this.#client.request(
        { nodeId },
        "readMirrorSchedule",
        page,
        longTimeout,
      );
      yield body;
      offset = Math.max(body.nextOffset, offset + 1);
    }
  }

  /** Ends the source's holds. Resolves to whether its logs have kept the cut's records until now. */
  release(): Promise<boolean> {
    const count = this.#taken.topics.reduce((sum, { partitions }) => sum + partitions.length, 0);
    this.#released ??= this.#askAll(true).then(
      (readings) => readings.reduce((sum, it) => sum + it.intactPartitions, 0) === count,
      () => false,
    );
    return this.#released;
  }

  #askAll(isRelease: boolean): Promise<Reading[]> {
    const { cutId, topics } = this.#taken;
    const leaders = new Set(topics.flatMap((it) => it.partitions.map(({ leaderId }) => leaderId)));
    const ask = async (nodeId: NodeId): Promise<Reading> => {
      const options = isRelease ? {} : longTimeout;
      const request = { cutId, isRelease };
      return (await this.#client.request({ nodeId }, "readMirrorCut", request, options)).body;
    };
    return Promise.all(Array.from(leaders, ask));
  }
}
