// Keeps the names of topics and groups that a caller may not describe out of the responses about the
// cluster as a whole. The facts stay, so that such a caller still learns that something is wrong.

import type { MetadataImage, TopicImage } from "@millrace/controller";
import { configResourceKey } from "@millrace/controller";
import type { Access } from "./access.js";

const WITHHELD = "the details name a topic or group that this user may not describe";

export class HiddenNames {
  readonly #image: MetadataImage;
  readonly #access: Pick<Access, "isUnbound" | "may">;

  constructor(image: MetadataImage, access: Pick<Access, "isUnbound" | "may">) {
    this.#image = image;
    this.#access = access;
  }

  /** The names of internal topics are the same in every cluster, and no secret. */
  hidesTopic(name: string): boolean {
    const isInternal = this.#image.topicsByName.get(name)?.isInternal === true;
    return !isInternal && !this.#access.may("describe", "topic", name);
  }

  /** Returns the metadata with a placeholder for each hidden name, for the rules that write messages. */
  maskedImage(): MetadataImage {
    const image = this.#image;
    const topics = this.#access.isUnbound ? [] : [...image.topicsById.values()];
    const hidden = topics.filter(({ name }) => this.hidesTopic(name));
    if (hidden.length === 0) {
      return image;
    }
    const topicsById = new Map(image.topicsById);
    const topicsByName = new Map(image.topicsByName);
    const configs = new Map(image.configs);
    for (const [index, topic] of hidden.entries()) {
      const masked: TopicImage = { ...topic, name: placeholder(index) };
      topicsById.set(topic.topicId, masked);
      topicsByName.delete(topic.name);
      topicsByName.set(masked.name, masked);
      const config = configs.get(configResourceKey("topic", topic.name));
      if (config !== undefined) {
        configs.set(configResourceKey("topic", masked.name), config);
      }
    }
    return { ...image, topicsById, topicsByName, configs };
  }

  /** Whether the caller may know of `orders` or `orders-3`. */
  showsPartition(name: string): boolean {
    return !this.hidesTopic(this.#topicOf(name) ?? name);
  }

  /** Whether the caller may know of a subject that is a topic, a partition, a group or a number. */
  showsSubject(subject: string): boolean {
    return this.#topicOf(subject) === undefined
      ? /^\d*$/.test(subject) || this.#access.may("describe", "group", subject)
      : this.showsPartition(subject);
  }

  #topicOf(name: string): string | undefined {
    return [name, name.replace(/-\d+$/, "")].find((each) => this.#image.topicsByName.has(each));
  }

  /**
   * Returns a text that was written without regard to rights, or a remark in its place.
   * @param others further names that the text must not contain
   */
  text(text: string, others: readonly string[] = []): string {
    return others.some((name) => text.includes(name)) || this.#mentions(text) ? WITHHELD : text;
  }

  #mentions(text: string): boolean {
    if (this.#access.isUnbound) {
      return false;
    }
    const words = text.match(/[\w.-]+/g) ?? [];
    const names = words.flatMap((word) => [word, word.replace(/\.$/, "")]);
    return (
      names.some((name) => this.#topicOf(name) !== undefined && !this.showsPartition(name)) ||
      [...text.matchAll(/\bgroup (\S+)/g)].some(
        ([, groupId = ""]) => !this.#access.may("describe", "group", groupId),
      )
    );
  }
}

/** No topic can have such a name. */
export const placeholder = (index: number): string => `<hidden topic ${index + 1}>`;
