// Reading settings has a file of its own, so that the first page does not load it.

export { readableConfigs } from "@millrace/client-admin";
