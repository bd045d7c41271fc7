export * from "@millrace/testing";
