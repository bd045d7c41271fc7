export * from "@millrace/nestjs";
