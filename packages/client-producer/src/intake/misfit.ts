// A field of a record that `send` refuses.

export class Misfit extends Error {
  /** Where in the record; "" for the record itself. */
  readonly path: string;

  constructor(path: string, problem: string) {
    super(problem);
    this.path = path;
  }
}
