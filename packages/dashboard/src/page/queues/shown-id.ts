/** Characters that change the direction of the text behind them. */
const directions = /[\u200e\u200f\u202a-\u202e\u2066-\u2069]/g;

/** Returns an id with its direction characters as escapes, so that `gnp.exe` cannot read `exe.png`. */
export const shownId = (id: string): string =>
  id.replace(directions, (character) => `\\u${character.charCodeAt(0).toString(16)}`);
