// Whether this process runs nothing but a broker. A broker inside an application shares its heap, and
// so cannot tell what it may take.

let isClaimed = false;

/** A program that runs only a broker calls this before it starts one. */
export function claimProcess(): void {
  isClaimed = true;
}

export const isOwnProcess = (): boolean => isClaimed;
