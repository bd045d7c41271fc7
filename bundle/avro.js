export * from "millrace/avro";
