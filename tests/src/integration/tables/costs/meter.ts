// Counts what a simulated program asks of the brokers, and what they ask of the object store.
//
// Heartbeats, pings and polls that time out depend on the time that passes, and not on the work. They
// are left out, so a change of their intervals changes no count.

import { apis, decodeCbor } from "@millrace/protocol";
import type { ClientRuntime } from "@millrace/runtime";
import type { SimNode, SimObjectStore } from "@millrace/simulation";

export interface Costs {
  requests: number;
  /** In both directions. */
  bytes: number;
  gets: number;
}

const names = new Map(Object.entries(apis).map(([name, { key }]) => [key, name]));

/** A ping asks for the metadata of no topic. */
const isUpkeep = (name: string, { topicIds, topics }: Record<string, unknown[] | null>): boolean =>
  /^hello$|heartbeat$/i.test(name) ||
  (name === "metadata" && topics?.length === 0 && !topicIds?.length);

const POLLS = new Set(["awaitJobs", "fetch", "fetchKeys", "queueAcknowledge", "queueFetch"]);
/** A response that has taken this long, and is this short, ends a poll that has brought next to nothing. */
const IDLE_POLL = { ms: 400, bytes: 300 };

export class Meter {
  readonly #totals: Costs = { requests: 0, bytes: 0, gets: 0 };

  /** Resolves to the costs that arise until the work ends. */
  async measure(work: () => Promise<unknown>): Promise<Costs> {
    Object.assign(this.#totals, { requests: 0, bytes: 0, gets: 0 });
    await work();
    return { ...this.#totals };
  }

  watchClients({ clock, network }: ClientRuntime): void {
    const dial = network.dial.bind(network);
    network.dial = (url, settings, attach) =>
      dial(url, settings, (connection) => {
        const open = new Map<unknown, { bytes: number; atMs: number; isPoll: boolean }>();
        const send = connection.send.bind(connection);
        connection.send = (chunks, onLeft) => {
          const frame = Buffer.concat(chunks);
          const [key, , id, body] = decodeCbor(frame) as [number, number, number, unknown];
          if (!isUpkeep(names.get(key) ?? "", Object(body))) {
            open.set(id, {
              bytes: frame.length,
              atMs: clock.monotonicMs(),
              isPoll: POLLS.has(names.get(key) ?? ""),
            });
          }
          send(chunks, onLeft);
        };
        const events = attach(connection);
        const onMessage = events.onMessage.bind(events);
        events.onMessage = (frame, release) => {
          const request = open.get((decodeCbor(frame) as unknown[])[0]);
          if (
            request &&
            (!request.isPoll ||
              frame.length > IDLE_POLL.bytes ||
              clock.monotonicMs() - request.atMs < IDLE_POLL.ms)
          ) {
            this.#count(request.bytes + frame.length);
          }
          onMessage(frame, release);
        };
        return events;
      });
  }

  watchHttp(machine: SimNode): void {
    const request = machine.request.bind(machine);
    machine.request = async (url, options) => {
      const response = await request(url, options);
      this.#count(url.length + (options?.body?.length ?? 0) + (response.body?.length ?? 0));
      return response;
    };
  }

  watchStore(store: SimObjectStore): void {
    const get = store.get.bind(store);
    store.get = (key, range) => {
      this.#totals.gets += Number(key.endsWith(".log"));
      return get(key, range);
    };
  }

  #count(bytes: number): void {
    this.#totals.requests += 1;
    this.#totals.bytes += bytes;
  }
}
