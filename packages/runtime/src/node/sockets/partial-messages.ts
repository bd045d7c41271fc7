// Bounds the bytes that all connections of one listener hold in unfinished messages. While all
// messages fit into the bound as a whole, all are read. Otherwise some sockets are not read until
// other messages have ended:
//
//   new --there is room--> young (read) --it takes longer--> placed (read) --> done
//    |                         | there is no place              | its turn was long
//    +--> waiting (not read) <-+--------------------------------+ +--there is a place for all of
// it--> placed
//
// So the messages of slow senders end one after the other, and fast senders do not wait behind
// them. Pure: time comes in; connections to hold back and to cut go out.

/** A message is young until it was read for this long; a fast sender's has ended by then. */
const YOUNG_MS = 100;
/**
 * The share of the bound for whole messages. The rest holds the first bytes of the next messages.
 */
const WHOLE_SHARE = 7 / 8;
/** The share of the bound for whole messages without young ones. */
const PLACES_SHARE = 3 / 4;
/** The largest share of the bound for the first bytes of queued messages. */
const LINE_SHARE = 1 / 2;
/** A message that was read for this long while others wait goes to the end of the line. */
const TURN_MS = 60_000;
/** The least average speed of a message that is read. */
const MIN_BYTES_PER_SECOND = 1;
/** How often `takeTurns` is to be called. */
export const TURNS_INTERVAL_MS = 50;

export interface PartialMessageEvents {
  /** Ends the connection. */
  cut(reason: string): void;
  /** Stops reading from the socket, or reads on. */
  holdBack(isHeldBack: boolean): void;
}

/** The state of one connection's unfinished message. Only this file changes it. */
export interface PartialMessage {
  readonly events: PartialMessageEvents;
  /** The bytes that the unfinished message holds now; 0 between messages. */
  bytes: number;
  /** The bytes that the message will hold at its end. */
  totalBytes: number;
  messageCount: number;
  /** For how long it was read, up to `notedMs`. */
  readMs: number;
  notedMs: number;
  state: "new" | "young" | "placed" | "waiting";
  /** Its turn ends when it was read for this long. */
  turnEndMs: number;
  /** Data bytes received at the time of the last check. */
  checkedBytes: number;
  checkedMs: number;
  /** The listener's user has stopped reading from it: no progress is not its fault. */
  isPaused: boolean;
}

export interface PartialMessageNow {
  readonly bytes: number;
  readonly totalBytes: number;
  readonly messageCount: number;
  readonly dataBytes: () => number;
  readonly nowMs: number;
}

export interface PartialMessagesOptions {
  readonly maxPartialBytes: number;
  readonly partialMessageTimeoutMs: number;
  /** Bytes of whole messages that leave less room for unfinished ones. */
  readonly queuedBytes: () => number;
  /** The first message waits: from now on `takeTurns` is to be called until it returns false. */
  readonly onShort: () => void;
}

export class PartialMessages {
  readonly #options: PartialMessagesOptions;
  /** In the order of their turns. */
  readonly #unfinished = new Map<PartialMessage, () => number>();
  #bytes = 0;
  #totalBytes = 0;
  #waitingCount = 0;

  constructor(options: PartialMessagesOptions) {
    this.#options = options;
  }

  /** The bytes that all unfinished messages hold now. */
  get bytes(): number {
    return this.#bytes;
  }

  track(events: PartialMessageEvents): PartialMessage {
    return {
      events,
      bytes: 0,
      totalBytes: 0,
      messageCount: 0,
      readMs: 0,
      notedMs: 0,
      state: "new",
      turnEndMs: 0,
      checkedBytes: 0,
      checkedMs: 0,
      isPaused: false,
    };
  }

  /** Notes what a connection holds now. */
  update(partial: PartialMessage, now: PartialMessageNow): void {
    const { nowMs } = now;
    if (now.bytes === 0) {
      this.forget(partial, nowMs);
      return;
    }
    if (!this.#unfinished.has(partial) || partial.messageCount !== now.messageCount) {
      this.#remove(partial);
      partial.state = "new";
      this.#unfinished.set(partial, now.dataBytes);
      partial.messageCount = now.messageCount;
      partial.readMs = 0;
      partial.notedMs = nowMs;
      partial.turnEndMs = TURN_MS;
      this.#excuse(partial, nowMs);
    }
    const totalBytes = Math.max(now.bytes, now.totalBytes);
    const moreBytes = totalBytes - partial.totalBytes;
    this.#bytes += now.bytes - partial.bytes;
    this.#totalBytes += moreBytes;
    partial.bytes = now.bytes;
    partial.totalBytes = totalBytes;
    const isTooMuch = this.#bytes > this.#options.maxPartialBytes;
    if (isTooMuch || (moreBytes > 0 && this.#totalBytes > this.#roomBytes)) {
      this.#arrange(nowMs);
    }
  }

  /** The connection holds nothing any more. */
  forget(partial: PartialMessage, nowMs: number): void {
    this.#enter(partial, "placed", nowMs);
    if (this.#remove(partial) && this.#waitingCount > 0) {
      this.#arrange(nowMs);
    }
  }

  /** The listener's user stops reading from the connection. */
  pause(partial: PartialMessage): void {
    partial.isPaused = true;
  }

  /** The listener's user reads again, so the progress timeout restarts. */
  resume(partial: PartialMessage, nowMs: number): void {
    partial.isPaused = false;
    this.#excuse(partial, nowMs);
  }

  /** Cuts what made too little progress. To be called a few times per timeout. */
  sweep(nowMs: number): void {
    const { partialMessageTimeoutMs: timeoutMs } = this.#options;
    for (const [partial, dataBytes] of [...this.#unfinished]) {
      const elapsedMs = nowMs - partial.checkedMs;
      if (partial.isPaused || partial.state === "waiting" || elapsedMs < timeoutMs) {
        continue;
      }
      const progress = dataBytes() - partial.checkedBytes;
      if (progress < (elapsedMs / 1_000) * MIN_BYTES_PER_SECOND) {
        this.#cut(partial, `an unfinished message made no progress for ${timeoutMs} ms`);
      } else {
        partial.checkedBytes += progress;
        partial.checkedMs = nowMs;
      }
    }
  }

  /** Selects the connections to read from. Returns whether any still waits. */
  takeTurns(nowMs: number): boolean {
    if (this.#waitingCount > 0) {
      this.#arrange(nowMs);
    }
    return this.#waitingCount > 0;
  }

  /** For messages as a whole, when all are read. */
  get #roomBytes(): number {
    return this.#options.maxPartialBytes * WHOLE_SHARE - this.#options.queuedBytes();
  }

  /** Decides who is read, until the next message comes or ends, or the next call of `takeTurns`. */
  #arrange(nowMs: number): void {
    const { settled, others, newcomers } = this.#sort(nowMs);
    const { maxPartialBytes, queuedBytes } = this.#options;
    const isEnough = this.#totalBytes <= this.#roomBytes;
    let readBytes = settled.reduce((sum, { totalBytes }) => sum + totalBytes, 0);
    let waitingBytes = [...others, ...newcomers].reduce((sum, { bytes }) => sum + bytes, 0);
    // Whatever else there is, one is read: it ends, then the next.
    let isOneRead = settled.length > 0;
    const admit = (partial: PartialMessage, state: "young" | "placed", maxBytes: number): void => {
      const restBytes = partial.isPaused ? 0 : partial.totalBytes - partial.bytes;
      const fits = readBytes + waitingBytes + restBytes <= maxBytes;
      if (isEnough || fits || !isOneRead) {
        readBytes += partial.bytes + restBytes;
        waitingBytes -= partial.bytes;
        isOneRead = true;
        this.#enter(partial, state, nowMs);
      } else {
        this.#enter(partial, "waiting", nowMs);
      }
    };
    for (const partial of others) {
      // To let a message end that has half of its bytes costs less than to let it wait.
      const share = partial.bytes * 2 > partial.totalBytes ? WHOLE_SHARE : PLACES_SHARE;
      admit(partial, "placed", maxPartialBytes * share - queuedBytes());
    }
    for (const partial of newcomers) {
      admit(partial, "young", Math.min(maxPartialBytes, this.#roomBytes + waitingBytes));
    }
    this.#cutDown();
  }

  /**
   * All, in the order of their turns: those that stay as they are, those in need of a place, and
   * the new ones.
   */
  #sort(nowMs: number): {
    settled: PartialMessage[];
    others: PartialMessage[];
    newcomers: PartialMessage[];
  } {
    const settled: PartialMessage[] = [];
    const others: PartialMessage[] = [];
    const newcomers: PartialMessage[] = [];
    const late: PartialMessage[] = [];
    for (const partial of this.#unfinished.keys()) {
      const { state } = partial;
      partial.readMs += state === "waiting" ? 0 : nowMs - partial.notedMs;
      partial.notedMs = nowMs;
      const isYoung = partial.readMs < YOUNG_MS;
      if (partial.readMs >= partial.turnEndMs) {
        late.push(partial);
      } else if (state === "new" && isYoung) {
        newcomers.push(partial);
      } else if (state === "placed" || (state === "young" && isYoung)) {
        settled.push(partial);
      } else {
        others.push(partial);
      }
    }
    for (const partial of late) {
      partial.turnEndMs = partial.readMs + TURN_MS;
      const dataBytes = this.#unfinished.get(partial) as () => number;
      this.#unfinished.delete(partial);
      this.#unfinished.set(partial, dataBytes);
    }
    return { settled, others: [...others, ...late], newcomers };
  }

  /** While all that wait hold too much, cuts the last that holds no less than most of them. */
  #cutDown(): void {
    const { maxPartialBytes } = this.#options;
    const waiting: PartialMessage[] = [];
    let waitingBytes = 0;
    let placedBytes = 0;
    for (const partial of this.#unfinished.keys()) {
      if (partial.state === "waiting") {
        waiting.push(partial);
        waitingBytes += partial.bytes;
      } else if (partial.state === "placed") {
        placedBytes += partial.totalBytes;
      }
    }
    const maxBytes = Math.min(
      maxPartialBytes * LINE_SHARE,
      maxPartialBytes * WHOLE_SHARE - placedBytes,
      maxPartialBytes - (this.#bytes - waitingBytes),
    );
    for (let count = waiting.length; count > 0 && waitingBytes > maxBytes; count--) {
      const average = waitingBytes / count;
      const last = waiting.findLast(({ bytes }) => bytes > 0 && bytes >= average) as PartialMessage;
      waitingBytes -= last.bytes;
      this.#cut(
        last,
        `unfinished messages exceed ${maxPartialBytes} bytes; this one waits longest`,
      );
    }
  }

  #enter(partial: PartialMessage, state: "young" | "placed" | "waiting", nowMs: number): void {
    const waited = partial.state === "waiting";
    const waits = state === "waiting";
    partial.state = state;
    if (waited !== waits) {
      this.#waitingCount += waits ? 1 : -1;
      if (waits && this.#waitingCount === 1) {
        this.#options.onShort();
      }
      this.#excuse(partial, nowMs);
      partial.events.holdBack(waits);
    }
  }

  /** Restarts the progress timeout. */
  #excuse(partial: PartialMessage, nowMs: number): void {
    partial.checkedBytes = this.#unfinished.get(partial)?.() ?? 0;
    partial.checkedMs = nowMs;
  }

  #cut(partial: PartialMessage, reason: string): void {
    this.#remove(partial);
    partial.events.cut(reason);
  }

  /** @returns false when it held nothing */
  #remove(partial: PartialMessage): boolean {
    this.#bytes -= partial.bytes;
    this.#totalBytes -= partial.totalBytes;
    partial.bytes = 0;
    partial.totalBytes = 0;
    this.#waitingCount -= partial.state === "waiting" ? 1 : 0;
    partial.state = "new";
    return this.#unfinished.delete(partial);
  }
}
