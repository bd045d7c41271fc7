// The admin client's script: a list of responses.

import type { TopicMetadata } from "@millrace/client-core";
import {
  type Answered,
  type Asked,
  ScriptedCluster,
} from "../../../client-core/src/test-support/scripted-cluster.js";
import { Admin } from "../admin.js";

export type Reply = (asked: Asked) => unknown;

/** Gives one reply to each request, and repeats the last. */
export class AdminScript extends ScriptedCluster {
  readonly topics = new Map<string, TopicMetadata>();
  override retryLimit = 5;
  readonly #replies: Reply[];

  constructor(...replies: Reply[]) {
    super();
    this.#replies = replies;
  }

  get admin(): Admin {
    return new Admin({ client: this });
  }

  protected describe(name: string): TopicMetadata | undefined {
    return this.topics.get(name);
  }

  protected answer(asked: Asked): Answered {
    const reply = this.#replies.length > 1 ? this.#replies.shift() : this.#replies[0];
    return { body: reply?.(asked) };
  }
}
