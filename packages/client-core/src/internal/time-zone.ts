// Zone abbreviations. `Intl` accepts them beside IANA names, and gives each one meaning of several.

/** The zones that ICU, and so a broker, reads the abbreviations as. */
const readings: ReadonlyMap<string, string> = new Map(
  Object.entries({
    ACT: "Australia/Darwin",
    AET: "Australia/Sydney",
    AGT: "America/Argentina/Buenos_Aires",
    ART: "Africa/Cairo",
    AST: "America/Anchorage",
    BET: "America/Sao_Paulo",
    BST: "Asia/Dhaka",
    CAT: "Africa/Maputo",
    CNT: "America/St_Johns",
    CST: "America/Chicago",
    CTT: "Asia/Shanghai",
    EAT: "Africa/Nairobi",
    ECT: "Europe/Paris",
    EST: "America/Panama",
    IET: "America/Indiana/Indianapolis",
    IST: "Asia/Kolkata",
    JST: "Asia/Tokyo",
    MIT: "Pacific/Apia",
    MST: "America/Phoenix",
    NET: "Asia/Yerevan",
    NST: "Pacific/Auckland",
    PLT: "Asia/Karachi",
    PNT: "America/Phoenix",
    PRT: "America/Puerto_Rico",
    PST: "America/Los_Angeles",
    SST: "Pacific/Guadalcanal",
    VST: "Asia/Ho_Chi_Minh",
  }),
);

/** The usual meanings of the abbreviations that ICU reads as another part of the world. */
const usualMeanings: ReadonlyMap<string, string> = new Map(
  Object.entries({
    ACT: "Australia/Sydney",
    ART: "America/Argentina/Buenos_Aires",
    AST: "America/Halifax",
    BST: "Europe/London",
    ECT: "America/Guayaquil",
    NST: "America/St_Johns",
    SST: "Pacific/Pago_Pago",
  }),
);

/** The way in which a zone's name may mislead. */
export interface ZoneDoubt {
  /**
   * - `misread`: an abbreviation that usually means another zone.
   * - `abbreviation`: any other one.
   * - `sign`: an IANA name whose sign is the opposite of a UTC offset's.
   */
  readonly kind: "misread" | "abbreviation" | "sign";
  /** Says how the name is read, and what to write instead. */
  readonly text: string;
}

export const isZoneAbbreviation = (timeZone: string): boolean =>
  readings.has(timeZone.toUpperCase());

/** Returns undefined for a name that means what it says, and for an unknown one. */
export function zoneDoubt(timeZone: string): ZoneDoubt | undefined {
  const [, sign, hours] = /^etc\/gmt([+-])([1-9]\d?)$/i.exec(timeZone) ?? [];
  if (sign !== undefined) {
    const text = `${timeZone} is ${hours} h ${sign === "+" ? "behind" : "ahead of"} UTC, because these names have the opposite sign`;
    return { kind: "sign", text };
  }
  const name = timeZone.toUpperCase();
  const [reading, usual] = [readings.get(name), usualMeanings.get(name)];
  if (reading === undefined) {
    return undefined;
  }
  const detail = name === "EST" || name === "MST" ? ", without daylight saving time" : "";
  const text = `${timeZone} is an abbreviation, which is read as ${reading}${detail}; write an IANA name such as ${usual ?? reading}`;
  return { kind: usual === undefined ? "abbreviation" : "misread", text };
}
