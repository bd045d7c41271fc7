// Finds the session of a `fetchKeys` request. A session belongs to its connection, and ends with it.

import { MillraceError, type RequestOf } from "@millrace/protocol";
import type { HandlerResponse } from "../../../handlers/base/handler.js";
import { assertOpen, type Caller } from "../../../requests/caller.js";
import type { Call } from "../../../requests/operation.js";
import { KeySession } from "./key-session.js";
import type { LiveServices } from "./live-read.js";
import { KeyTally, WatchedKeys } from "./watched-keys.js";

const SESSIONS_PER_CONNECTION_MAX = 1_000;

interface Connection {
  readonly sessions: Map<number, KeySession>;
  readonly watchedKeys: WatchedKeys;
}

type Request = RequestOf<"fetchKeys">;

export class KeySessions {
  readonly #broker: LiveServices;
  readonly #connections = new WeakMap<Caller, Connection>();
  readonly #open = new Set<KeySession>();
  readonly #allKeys = new KeyTally();
  #isDraining = false;

  constructor(broker: LiveServices) {
    this.#broker = broker;
  }

  fetch(request: Request, call: Call): Promise<HandlerResponse<"fetchKeys">> {
    const { caller } = call;
    const { config, quotas } = this.#broker;
    const { sequence, sessionId } = request;
    assertOpen(caller);
    if (this.#isDraining) {
      throw new MillraceError("LEADER_NOT_AVAILABLE", "the broker is stopping");
    }
    const connection = this.#connectionOf(caller);
    const session = this.#sessionOf(request, connection);
    const end = (): void => {
      this.#close(session);
      if (connection.sessions.get(sessionId) === session) {
        connection.sessions.delete(sessionId);
      }
    };
    try {
      session.update(request);
    } catch (error) {
      end();
      throw error;
    }
    const maxBytes = Math.min(
      request.maxBytes,
      config["fetch.max.bytes"],
      quotas.maxAnswerBytes(caller),
    );
    call.releaseRequest(0);
    const isKept = sequence >= 0 && sessionId !== 0;
    const answer = session.poll(call, Math.max(1, maxBytes), !isKept);
    return isKept ? answer : answer.finally(end);
  }

  /** Ends every long poll, and lets none begin. */
  drain(): void {
    this.#isDraining = true;
    for (const session of this.#open) {
      session.endPoll();
    }
  }

  #sessionOf({ sequence, sessionId }: Request, connection: Connection): KeySession {
    const { sessions } = connection;
    let session = sessions.get(sessionId);
    if (sequence > 0 && session?.sequence !== sequence) {
      throw new MillraceError("FETCH_SESSION_ID_NOT_FOUND");
    }
    if (session === undefined && sessions.size >= SESSIONS_PER_CONNECTION_MAX) {
      const message = `a connection can have ${SESSIONS_PER_CONNECTION_MAX} sessions that read by key`;
      throw new MillraceError("POLICY_VIOLATION", message);
    }
    if (session === undefined || sequence <= 0) {
      this.#close(session);
      session = new KeySession(this.#broker, connection.watchedKeys);
      this.#open.add(session);
      if (sessionId !== 0) {
        sessions.set(sessionId, session);
      }
    }
    session.sequence = sequence + 1;
    return session;
  }

  #connectionOf(caller: Caller): Connection {
    const known = this.#connections.get(caller);
    if (known !== undefined) {
      return known;
    }
    const connection: Connection = {
      sessions: new Map(),
      watchedKeys: new WatchedKeys(this.#allKeys, () =>
        this.#broker.capacity.memoryProblem("held"),
      ),
    };
    this.#connections.set(caller, connection);
    caller.whenClosed(() => {
      for (const session of connection.sessions.values()) {
        this.#close(session);
      }
    });
    return connection;
  }

  #close(session: KeySession | undefined): void {
    if (session !== undefined) {
      session.close();
      this.#open.delete(session);
    }
  }
}
