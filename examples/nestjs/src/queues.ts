import { defineQueue } from "millrace";
import { z } from "zod";

export const emails = defineQueue("emails", {
  data: z.object({ to: z.string(), subject: z.string() }),
  retry: { attempts: 8 },
  limit: "10/s",
});

export const indexing = defineQueue("indexing", { data: z.object({ customer: z.string() }) });
