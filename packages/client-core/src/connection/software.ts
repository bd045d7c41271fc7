// The client's version in `hello`.

/** Equals the package's version; a test holds the two together. */
export const SOFTWARE_VERSION = "0.11.0";
