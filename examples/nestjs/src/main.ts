import { Module } from "@nestjs/common";
import { NestFactory } from "@nestjs/core";
import { MillraceModule } from "millrace/nestjs";
import { Shop } from "./shop.js";
import { Workers } from "./workers.js";

const bootstrap = process.argv[2] ?? "ws://127.0.0.1:9092";

@Module({ imports: [MillraceModule.forRoot({ bootstrap })], providers: [Shop, Workers] })
class AppModule {}

const app = await NestFactory.createApplicationContext(AppModule, { logger: ["warn", "error"] });
app.enableShutdownHooks();

await app.get(Shop).order("ada@example.com", "tea");
await app.get(Shop).order("ada@example.com", "cake");
