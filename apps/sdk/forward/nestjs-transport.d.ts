export * from "@millrace/nestjs/transport";
