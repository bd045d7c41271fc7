export * from "millrace/opentelemetry";
