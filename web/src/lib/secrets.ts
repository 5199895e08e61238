// Finds the secrets in configs, so that they do not appear on a shared screen. This is no access control: the browser has them.

const WORDS = String.raw`passw(?:or)?d|pwd|passphrase|\bpass\b|secret|token|credential|authorization|(?:api|app|access|private|sign|signing|encrypt|encryption)[-_.]?key|密码|密钥`
const SECRET_KEY = new RegExp(WORDS, 'i')
/** The rest of such a key, and what separates it from its value in any format. */
const BEFORE_VALUE = new RegExp(String.raw`(?:${WORDS})[\w.\-[\]]{0,100}["']?(?:\s*[:=>：]\s*|\s+|$)`, 'i')
/** The user in `redis://user:password@host`. */
const BEFORE_URL_PASSWORD = /:\/\/[^\s/:@]*:(?=[^\s/]*@)/

/** A text whose end may be a secret. */
export interface Masked {
  open: string
  secret: string
}

const cutAt = (text: string, at = text.length): Masked => ({ open: text.slice(0, at), secret: text.slice(at) })

function secretStart(text: string): number | undefined {
  const matches = [BEFORE_VALUE, BEFORE_URL_PASSWORD]
    .map((pattern) => pattern.exec(text))
    .filter((match) => match !== null)
  return matches.length > 0 ? Math.min(...matches.map((match) => match.index + match[0].length)) : undefined
}

/** Masks the value of a key such as `spring.datasource.password`. */
export const maskValue = (key: string, value: string) => cutAt(value, SECRET_KEY.test(key) ? 0 : secretStart(value))

/** Masks consecutive lines. A secret lasts to the end of its line, and includes the lines that continue it or are nested in it. */
export function maskLines(lines: string[]): Masked[] {
  /** Rank of the line whose secret may go on. */
  let secretRank = Infinity
  let isContinued = false
  let isQuoted = false
  return lines.map((line) => {
    const indent = line.search(/\S/)
    if (indent < 0) return cutAt(line)
    // YAML allows a list item in the column of its key.
    const rank = 2 * indent + (line[indent] === '-' ? 1 : 0)
    const isInside = isContinued || isQuoted || rank > secretRank
    const start = isInside ? indent : secretStart(line)
    if (!isInside && line[indent] !== '#') secretRank = start === undefined ? Infinity : rank
    if (start !== undefined) {
      isContinued = line.trimEnd().endsWith('\\')
      if (line.split(/"{3}|'{3}/).length % 2 === 0) isQuoted = !isQuoted
    }
    return cutAt(line, start)
  })
}
