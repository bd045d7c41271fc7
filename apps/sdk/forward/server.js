export * from "@millrace/server";
