/** Characters that cannot be seen, or look like a space. With them, an author could disguise a key or reverse a line. */
export const INVISIBLE = /(?![\t\n ])[\p{Cc}\p{Cf}\p{Z}\p{Default_Ignorable_Code_Point}]/gu

const CAPTURED = new RegExp(`(${INVISIBLE.source})`, 'u')

/** Text as an alternating list: visible text at even positions, one invisible character at odd ones. */
export const splitAtInvisible = (text: string) => text.split(CAPTURED)

export const nameOfInvisible = (character: string) =>
  character === '\r' ? 'CR' : `U+${character.codePointAt(0)!.toString(16).toUpperCase().padStart(4, '0')}`
