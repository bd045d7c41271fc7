import { Injectable } from "@nestjs/common";
import type { Job } from "millrace";
import { QueueHandler } from "millrace/nestjs";
import { emails, indexing } from "./queues.js";

@Injectable()
export class Workers {
  @QueueHandler(emails, { concurrency: 20 })
  send({ data }: Job<typeof emails>): void {
    console.log(`to ${data.to}: ${data.subject}`);
  }

  @QueueHandler(indexing)
  index({ data }: Job<typeof indexing>): void {
    console.log(`indexed ${data.customer}`);
  }

  /** All handlers have finished by now, so this is the place to close a pool. */
  onModuleDestroy(): void {
    console.log("the mailer is closed");
  }
}
