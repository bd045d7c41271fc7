import { BaseRpcContext } from "@nestjs/microservices";
import type { ConsumerRecord } from "millrace";

/** The value of a handler's `@Ctx()` parameter. */
export class MillraceContext extends BaseRpcContext<[ConsumerRecord]> {
  /** Returns the record, with its key, headers and offset. */
  getRecord(): ConsumerRecord {
    return this.args[0];
  }

  getTopic(): string {
    return this.getRecord().topic;
  }

  getPartition(): number {
    return this.getRecord().partition;
  }
}
