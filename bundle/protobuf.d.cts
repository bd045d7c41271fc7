export * from "millrace/protobuf";
