/** Control and format characters, except tabs and ordinary line ends. */
const INVISIBLE = /(?!\t|\r?\n)[\p{Cc}\p{Cf}\p{Zl}\p{Zp}]/gu

/** Spells out the characters with which an author could make a setting look like a comment, or reverse a line. */
export const showInvisible = (text: string) =>
  text.replace(INVISIBLE, (found) => `<U+${found.codePointAt(0)!.toString(16).toUpperCase().padStart(4, '0')}>`)
