// Widths of texts in drawings, which have no layout of their own.

/** The bold text of drawings, or code. */
export type Font = 'text' | 'code'

const FONTS = { text: ['600 12px', '--sans'], code: ['12.5px', '--mono'] }
/** Chinese characters and their punctuation. */
const WIDE = /[\u2e80-\uffef]/

const pens: Partial<Record<Font, CanvasRenderingContext2D>> = {}

function newPen(font: Font): CanvasRenderingContext2D {
  const [size, family] = FONTS[font]
  const pen = document.createElement('canvas').getContext('2d')!
  pen.font = `${size} ${getComputedStyle(document.body).getPropertyValue(family)}`
  return pen
}

/** Width in pixels. Without a browser, an estimate for a wide font. */
export function textWidth(text: string, font: Font = 'text'): number {
  if (typeof document === 'undefined')
    return [...text].reduce((sum, letter) => sum + (WIDE.test(letter) ? 12 : font === 'code' ? 7.6 : 7), 0)
  return (pens[font] ??= newPen(font)).measureText(text).width
}

/** The text, or its start with an ellipsis. */
export function shorten(text: string, width: number, font?: Font): string {
  if (textWidth(text, font) <= width) return text
  const letters = [...text].slice(0, width / 2)
  while (letters.length > 0 && textWidth(`${letters.join('')}…`, font) > width) letters.pop()
  return `${letters.join('')}…`
}

/** Breaks a text at spaces and between Chinese characters. The last allowed line is shortened. */
export function wrap(text: string, width: number, linesMax: number, font?: Font): string[] {
  const lines = ['']
  for (const word of text.split(/(?<=[ \u2e80-\uffef])(?![，。：；、）”])/)) {
    const last = lines.length - 1
    if (lines[last] && lines.length < linesMax && textWidth((lines[last] + word).trimEnd(), font) > width)
      lines.push(word)
    else lines[last] += word
  }
  return lines.map((line) => shorten(line.trimEnd(), width, font))
}
