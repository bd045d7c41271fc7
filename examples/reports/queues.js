// The queues that the server and the workers share.

import { defineQueue, json } from "millrace";

/** One month of one customer. The data is `{ customer, month }`, and the result `{ month, total }`. */
export const months = defineQueue("report-months", {
  result: json(),
  retry: { attempts: 3, backoffMs: 100 },
  // The key is the customer, so one large order cannot take every worker.
  maxRunningPerKey: 2,
});

/** A whole report. The data is `{ customer, months }`, and the result `{ customer, months, total, approvedBy }`. */
export const reports = defineQueue("reports", {
  steps: true,
  result: json(),
  keepMs: "7d",
  retry: { attempts: 3 },
});
