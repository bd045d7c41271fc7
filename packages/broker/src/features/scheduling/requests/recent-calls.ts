// The latest calls that have cancelled or rescheduled a record. A call that is repeated after a lost
// response must not change the id's next record too. Each leader learns the calls from the log's tombstones.

const REMEMBERED_MIN = 25_000;

export class RecentCalls {
  #newer = new Set<string>();
  #older = new Set<string>();

  add(callId: string): void {
    if (this.#newer.add(callId).size >= REMEMBERED_MIN) {
      this.#older = this.#newer;
      this.#newer = new Set();
    }
  }

  has(callId: string): boolean {
    return this.#newer.has(callId) || this.#older.has(callId);
  }
}
