import { MillraceError } from "@millrace/protocol";

/** An error that ends the run. No record is at fault, so none is retried or becomes a dead letter. */
export class FatalError extends MillraceError {}
