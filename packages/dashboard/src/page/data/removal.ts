// Plans removals. It is loaded with the first dialog that can remove records.

export { planRemoval } from "@millrace/client-admin/internal";
