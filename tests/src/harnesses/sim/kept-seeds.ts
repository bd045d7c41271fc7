// The seeds that have found a fault, in the product or in a checker. They run before the new seeds of
// their suite. A seed keeps its drawn plan when the product changes, although its events do not.

export const keptSeeds: Readonly<Record<string, readonly number[]>> = {
  cluster: [5004, 42415961],
  everything: [2052, 97147000],
  "everything-short": [67210934, 89035977],
  groups: [7311275, 68522386],
  handlers: [61985182],
  "job-answers": [192, 880056],
  liveness: [102, 28584115],
  raft: [1955, 5523, 25590721, 93035308],
  replication: [52167523, 97621575],
  steps: [1, 73],
  storage: [
    266, 361, 781, 1206, 1386, 1412, 2040, 30013, 30069, 30486, 31615, 41105, 41607, 87832302,
    88057543,
  ],
  "storage-windows": [65434699, 69769980, 71340681, 86431790],
  "transaction-rules": [2423],
  transactions: [104],
};
