export * from "millrace/reader";
