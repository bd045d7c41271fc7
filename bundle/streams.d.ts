export * from "@millrace/streams";
