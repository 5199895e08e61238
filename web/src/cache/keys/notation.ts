// Keys and values are any bytes. The API writes them as the text itself, unless that is in double quotes and has a `\xNN`
// escape: this is the form of `redis-cli`. The rules are those of `cache_text.rs` in `api-types`.

const ESCAPES: Record<string, string> = { '\\': '\\', '"': '"', n: '\n', r: '\r', t: '\t', a: '\x07', b: '\b' }
const ESCAPED = new Map(Object.entries(ESCAPES).map(([letter, character]) => [character.charCodeAt(0), `\\${letter}`]))
/** An escape, which can be invalid, or the text between two. */
const TOKEN = /\\x[\da-fA-F]{2}|\\.?|[^\\]+/gs
/** Control characters, except those of ordinary text. */
const CONTROL = /(?![\t\n\r])\p{Cc}/u

export type Bytes = Uint8Array<ArrayBuffer>

export const utf8 = (text: string): Bytes => new TextEncoder().encode(text)

/** `undefined` if the bytes are not UTF-8. */
function textOf(bytes: Bytes): string | undefined {
  try {
    return new TextDecoder('utf-8', { fatal: true, ignoreBOM: true }).decode(bytes)
  } catch {
    return undefined
  }
}

export function concat(parts: Bytes[]): Bytes {
  const all = new Uint8Array(parts.reduce((sum, part) => sum + part.length, 0))
  let at = 0
  for (const part of parts) {
    all.set(part, at)
    at += part.length
  }
  return all
}

const hex = (byte: number) => `\\x${byte.toString(16).padStart(2, '0')}`
const escapeByte = (byte: number) =>
  ESCAPED.get(byte) ?? (byte >= 32 && byte < 127 ? String.fromCharCode(byte) : hex(byte))

export const escape = (bytes: Bytes) => Array.from(bytes, escapeByte).join('')

/** `undefined` if a backslash begins no escape. */
export function unescape(text: string): Bytes | undefined {
  const parts: Bytes[] = []
  for (const [token] of text.matchAll(TOKEN)) {
    if (!token.startsWith('\\')) parts.push(utf8(token))
    else if (token.length === 4) parts.push(Uint8Array.of(parseInt(token.slice(2), 16)))
    else if (token[1] in ESCAPES) parts.push(utf8(ESCAPES[token[1]]))
    else return undefined
  }
  return concat(parts)
}

/** `undefined` if the text stands for itself. */
function unquote(text: string): Bytes | undefined {
  if (!text.startsWith('"') || !text.endsWith('"')) return undefined
  const inner = text.slice(1, -1)
  const tokens = inner.match(TOKEN) ?? []
  const hasHex = tokens.some((token) => token.startsWith('\\x'))
  const hasBareQuote = tokens.some((token) => !token.startsWith('\\') && token.includes('"'))
  return hasHex && !hasBareQuote ? unescape(inner) : undefined
}

/** The bytes that a text of the API stands for. */
export const decode = (text: string): Bytes => unquote(text) ?? utf8(text)

/** Quoted form. Its first byte is always `\xNN`, because the form needs one such escape. */
export const quote = (bytes: Bytes) => `"${hex(bytes[0])}${escape(bytes.subarray(1))}"`

/** The text that stands for these bytes in a request. */
export function encode(bytes: Bytes): string {
  const text = textOf(bytes)
  return text === undefined || unquote(text) ? quote(bytes) : text
}

export interface Shown {
  text: string
  isEscaped: boolean
}

/** A value for reading: as text if it is one, and escaped otherwise. */
export function show(bytes: Bytes): Shown {
  const text = textOf(bytes)
  return text === undefined || CONTROL.test(text)
    ? { text: escape(bytes), isEscaped: true }
    : { text, isEscaped: false }
}

/** A value for a text area, which would turn each CR into LF. */
export function showForEditing(bytes: Bytes): Shown {
  const shown = show(bytes)
  if (shown.isEscaped || !shown.text.includes('\r')) return shown
  return { text: shown.text.replaceAll('\\', '\\\\').replaceAll('\r', '\\r'), isEscaped: true }
}

/** A text of the API among others, where only quotes can mark it as escaped. */
export const showInLine = (text: string) => (CONTROL.test(text) ? `"${escape(utf8(text))}"` : text)
