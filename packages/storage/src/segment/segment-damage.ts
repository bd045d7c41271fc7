/** The file does not hold what was written. */
export class SegmentDamage extends Error {
  override readonly name = "SegmentDamage";
  readonly path: string;
  readonly position: number;

  constructor(path: string, position: number, problem: string) {
    super(`${path}: the batch at byte ${position} is damaged: ${problem}`);
    this.path = path;
    this.position = position;
  }
}
