export * from "@millrace/postgres";
