export * from "@millrace/streams/disk";
