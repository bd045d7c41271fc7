// Plans removals. It is loaded with the first dialog that can remove records.

export { partitionWarning, planRemoval } from "@millrace/client-admin";
