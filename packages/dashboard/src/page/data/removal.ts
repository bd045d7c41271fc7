// Plans removals. It is loaded with the first dialog that can remove records.

export { holdText, partitionWarning, planRemoval } from "@millrace/client-admin";
