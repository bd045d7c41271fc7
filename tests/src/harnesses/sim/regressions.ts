// Seeds that once failed, by suite, each with what it found. `npm run test:system` runs them.
//
// A change of what seeds draw makes other worlds of them, and an entry from before it proves nothing any more: it goes, and
// the bug's own test in its package stays.

export interface Regression {
  readonly seed: number;
  readonly found: string;
}

export const regressions: Readonly<Record<string, readonly Regression[]>> = {
  broker: [],
  liveness: [
    {
      seed: 1,
      found: "a controller that could not read its log handed over, and was elected again",
    },
  ],
  "storage-windows": [
    { seed: 270, found: "a deleted log's directory hid that its successor had lost all files" },
  ],
  storage: [
    {
      seed: 233,
      found: "a log whose topic changed to flush=os while it waited for a sync had rounds for ever",
    },
    {
      seed: 3056,
      found:
        "the suite blamed a repair that began where an unanswered deletion had moved the log start",
    },
    {
      seed: 266,
      found:
        "with a damaged epoch checkpoint a start believed the commit journal, which knew only older ones",
    },
    {
      seed: 507,
      found: "the suite missed records that a retention had removed before the disk was full",
    },
  ],
  groups: [],
  replication: [
    {
      seed: 33795,
      found:
        "two damaged replicas waited for ever, though the third was eligible and had everything",
    },
  ],
  raft: [
    {
      seed: 1955,
      found: "a snapshot made entries count as committed that a full disk took back",
    },
  ],
  cluster: [
    {
      seed: 26,
      found: "a leader whose proposal got no answer never asked for other in-sync replicas",
    },
    { seed: 102, found: "a replica that changed its connection was never taken back" },
    { seed: 406, found: "a broker never ended its stop: its metadata waited for records to apply" },
  ],
  transactions: [
    {
      seed: 104,
      found:
        "a broker stored results though another one had begun to lead while it asked the coordinator",
    },
    {
      seed: 10698,
      found: "a run ended because its new producer was forgotten before it had written anything",
    },
  ],
  handlers: [
    { seed: 151, found: "a transactional run rejected after its close had timed out" },
    { seed: 192, found: "handlers that waited for one commit computed in one turn" },
    { seed: 253, found: "the successors of handlers that ended together computed in one turn" },
  ],
};
