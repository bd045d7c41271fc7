// Sample orders, a few each second, so that a new broker has records to show.

import type { Admin } from "@millrace/client-admin";
import type { Producer } from "@millrace/client-producer";

export const DEMO_TOPIC = "demo-orders";
const INTERVAL_MS = 200;
const cities = ["Lisbon", "Oslo", "Kyoto", "Quito", "Accra", "Turin"];
const states = ["created", "paid", "packed", "shipped"];

/** The record that comes after `count` others: the same for everybody. */
export function demoOrder(count: number): { topic: string; key: string; value: string } {
  const order = 1000 + Math.floor(count / states.length);
  const value = {
    order,
    status: states[count % states.length],
    city: cities[order % cities.length],
    total: ((order * 37) % 900) / 10 + 5,
  };
  return { topic: DEMO_TOPIC, key: `order-${order}`, value: JSON.stringify(value) };
}

export class DemoOrders {
  readonly #clients: { readonly admin: Admin; readonly producer: Producer };
  readonly #onError: (error: unknown) => void;
  #timer: ReturnType<typeof setInterval> | undefined;
  #count = 0;

  constructor(
    clients: { readonly admin: Admin; readonly producer: Producer },
    onError: (error: unknown) => void,
  ) {
    this.#clients = clients;
    this.#onError = onError;
  }

  /** Starts, or stops. Returns whether it runs now. */
  async toggle(): Promise<boolean> {
    if (this.#timer !== undefined) {
      this.stop();
      return false;
    }
    const { admin, producer } = this.#clients;
    await admin.createTopic(DEMO_TOPIC, { partitions: 3, ifNotExists: true });
    this.#timer = setInterval(() => {
      producer.send(demoOrder(this.#count)).catch((error: unknown) => {
        this.stop();
        this.#onError(error);
      });
      this.#count += 1;
    }, INTERVAL_MS);
    return true;
  }

  stop(): void {
    clearInterval(this.#timer);
    this.#timer = undefined;
  }
}
