// Copies the settings of the source's groups and queues, such as a pause. Settings hold for all topics
// of a group, so a group that reads a topic of this cluster keeps its own.

import { groupConfig, readOnlyReason } from "@millrace/controller";
import { pasteable, reasonOf } from "@millrace/protocol";
import { inParallel } from "../../../partitions/in-parallel.js";
import { fault, isRefusal } from "../problems.js";
import type { Pass } from "../workers/pass.js";

export type Settings = Readonly<Record<string, string>>;

export interface SourceSettings {
  readonly configs: ReadonlyMap<string, Settings>;
  /** The groups with positions in the mirror's topics. */
  readonly followed: ReadonlySet<string>;
  /** The groups with settings but without any position, which may be meant for those topics. */
  readonly unplaced: ReadonlySet<string>;
}

export class SettingsFollower {
  /** The last copied settings by group. */
  readonly #copied = new Map<string, Settings>();

  /** Applies the source's changes. A key that only this cluster has set stays. */
  async follow(pass: Pass, { configs, followed, unplaced }: SourceSettings): Promise<void> {
    const { isOnce, pattern } = pass.mirror;
    const isWanted = (groupId: string): boolean =>
      followed.has(groupId) || pattern === "*" || (!isOnce && unplaced.has(groupId));
    const copy = async (groupId: string): Promise<void> => {
      const before = this.#copied.get(groupId) ?? {};
      const settings = (isWanted(groupId) ? configs.get(groupId) : undefined) ?? {};
      const here = groupConfig(pass.image, groupId);
      // A single copy adds a topic to groups that may be older than it here, and a group without
      // positions may share only its name with the one here.
      const mayReplace = !isOnce && (followed.has(groupId) || pattern === "*");
      const isKept = (key: string): boolean =>
        !mayReplace && here?.has(key) === true && here.get(key) !== before[key];
      const changed = Object.keys({ ...before, ...settings }).filter(
        (key) => before[key] !== settings[key] && here?.get(key) !== settings[key],
      );
      const changes = changed
        .filter((key) => !isKept(key))
        .map((key) => ({ key, value: settings[key] ?? null }));
      if (changes.length > 0 && (await readsOwnTopic(pass, groupId))) {
        pass.notes.push(
          `group ${groupId} reads a topic of this cluster, so it keeps its own settings`,
        );
        return;
      }
      if (changes.length > 0) {
        const request = { groupId, changes, validateOnly: false };
        await pass.broker.controller.submit("alterGroupConfig", request);
      }
      if (changes.length < changed.length && !isOnce) {
        pass.notes.push(`group ${groupId} has other settings at the source, and keeps its own`);
        return;
      }
      this.#copied.set(groupId, settings);
      if (Object.keys(settings).length === 0) {
        this.#copied.delete(groupId);
      }
    };
    await inParallel([...new Set([...configs.keys(), ...this.#copied.keys()])], (groupId) =>
      copy(groupId).catch((error: unknown) => {
        throw explained(pass, groupId, error);
      }),
    );
  }
}

/** Returns whether the group has a member or a position in a topic that clients write here. */
async function readsOwnTopic({ image, own }: Pass, groupId: string): Promise<boolean> {
  const isOwn = ({ topicId }: { readonly topicId: string }): boolean =>
    image.topicsById.has(topicId) && readOnlyReason(image, topicId) === undefined;
  return (await own.assigned(groupId)).some(isOwn) || (await own.offsets(groupId)).some(isOwn);
}

/** Returns the fault for a group that this cluster refuses, and any other error itself. */
export const explained = ({ mirror }: Pass, groupId: string, error: unknown): unknown =>
  isRefusal(error)
    ? fault(
        "conflict",
        `group ${groupId.slice(0, 400)} cannot be copied: ${reasonOf(error)}. Delete the group at the source unless it is a queue, or leave all groups out: ${pasteable`millrace mirrors alter ${mirror.name} --no-groups`}`,
      )
    : error;
