// Kafka's broker loggers. Millrace has only the root logger, whose level is the setting `log.level`.

export const ROOT_LOGGER = "root";

export const toKafkaLevel = (level: string): string =>
  level === "silent" ? "OFF" : level.toUpperCase();

export const fromKafkaLevel = (level: string): string =>
  level === "OFF" ? "silent" : level.toLowerCase();
