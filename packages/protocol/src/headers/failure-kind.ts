// Groups the causes of dead letters.

/** Numbers that say what went wrong: `HTTP 404`, `status code 503`, `exit code 1`, `returned 410`. */
const codes =
  /\b(?:(?:http(?:\/[\d.]+)?|status(?:code)?|smtp|code|errno|exit)\W{1,3}\d{1,3}|(?:returned|answered|responded)(?: with)? [45]\d\d)\b/;
/**
 * All else is about the one record: places (`orders-5@17`), mail addresses, UUIDs, hexadecimal
 * ids, and numbers, also as parts of a date, an address or an amount.
 */
const particulars =
  /[\w.+-]{1,64}@[\w.-]{1,255}\.[a-z]{2,}|(?<![\w.-])[\w.-]+-\d+@\d+|[\da-f]{8}(?:-[\da-f]{4}){3}-[\da-f]{12}|\b(?=[a-f]*\d)[\da-f]{4,}\b|\b\d+(?:[-.,:T]\d+)*/;
const numbers = new RegExp(`(${codes.source})|${particulars.source}`, "gi");

/**
 * A failure's cause without what is about the one record, so that failures of one kind have one.
 */
export const kindOfFailure = (cause: string): string =>
  cause.replace(numbers, (_, code?: string) => code ?? "#");
