// Windows' rules for open files, on a simulated disk. Microsoft documents those for renames under
// FILE_RENAME_INFORMATION. Node opens a file with FILE_SHARE_DELETE, so the process may rename and
// remove its own open files. Another program is taken to share nothing.

import { FileError } from "@millrace/runtime";
import type { FileInode, Inode } from "@millrace/runtime/internal";
import { countFault, type World } from "../core/world.js";

function filesIn(inode: Inode | undefined): FileInode[] {
  if (inode === undefined) {
    return [];
  }
  return inode.kind === "file" ? [inode] : [...inode.entries.values()].flatMap(filesIn);
}

const isOpen = (file: FileInode): boolean => file.openCount > 0;

export class WindowsRules {
  readonly #world: World;
  readonly #heldUntilMs = new WeakMap<FileInode, number>();

  constructor(world: World) {
    this.#world = world;
  }

  hold(file: FileInode, durationMs: number): void {
    this.#heldUntilMs.set(file, this.#world.scheduler.nowMs + durationMs);
  }

  /** @throws FileError if another program holds the file, or one in the directory */
  checkAccess(path: string, inode: Inode | undefined): void {
    const { nowMs } = this.#world.scheduler;
    if (filesIn(inode).some((file) => nowMs < (this.#heldUntilMs.get(file) ?? 0))) {
      this.#refuse("disk.heldFile", path, "another program has it open");
    }
  }

  /** @throws FileError */
  checkRename(from: string, to: string, find: (path: string) => Inode | undefined): void {
    const [moved, replaced] = [find(from), find(to)];
    if (moved === undefined) {
      return;
    }
    this.checkAccess(from, moved);
    this.checkAccess(to, replaced);
    if (replaced !== moved && filesIn(replaced).some(isOpen)) {
      this.#refuse("disk.replaceOpenFile", to, "an open file cannot be replaced");
    }
    if (moved.kind === "directory" && filesIn(moved).some(isOpen)) {
      this.#refuse("disk.renameOpenDirectory", from, "a file in the directory is open");
    }
  }

  #refuse(fault: string, path: string, reason: string): never {
    countFault(this.#world, fault);
    throw new FileError("PERMISSION_DENIED", path, `${path}: ${reason}`);
  }
}
