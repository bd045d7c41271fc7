// The brokers' log during `cluster start`. Brokers warn while they wait for each other, which is
// normal then. These warnings appear only if the start fails or takes long.

const WARNING_DELAY_MS = 15_000;
/** A broker's last warnings about a starting peer arrive shortly after that peer serves. */
const GRACE_MS = 1_000;

const WAITING =
  /WARN: (?:could not connect|connection lost|replicas cannot be fetched|this node waits)/;
const TOPIC_WAITING = /WARN: a topic waits .* needs (\d+) brokers/;
/** The controller's advice is for a single broker. */
const CLAMP_ADVICE = /start the broker with --clamp-replication[^"]*/;

export class StartLog {
  readonly #print: (line: string) => void;
  readonly #brokerCount: number;
  /** Undefined once the start is over. */
  #held: string[] | undefined = [];
  #timer: NodeJS.Timeout;

  constructor(brokerCount: number, print: (line: string) => void) {
    this.#brokerCount = brokerCount;
    this.#print = print;
    this.#timer = setTimeout(() => this.release(), WARNING_DELAY_MS).unref();
  }

  add(given: string): void {
    const line = given.replace(CLAMP_ADVICE, "--brokers sets their number");
    const isExpected =
      WAITING.test(line) || Number(TOPIC_WAITING.exec(line)?.[1]) <= this.#brokerCount;
    if (isExpected && this.#held !== undefined) {
      this.#held.push(line);
    } else {
      this.#print(line);
    }
  }

  /** Drops the held warnings, because all brokers serve. */
  started(): void {
    clearTimeout(this.#timer);
    this.#timer = setTimeout(() => {
      this.#held = undefined;
    }, GRACE_MS).unref();
  }

  /** Prints the held warnings, and all later ones. */
  release(): void {
    clearTimeout(this.#timer);
    for (const line of this.#held ?? []) {
      this.#print(line);
    }
    this.#held = undefined;
  }
}
