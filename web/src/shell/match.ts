/** How well `text` contains the letters of `wanted` in their order. 0 if it does not. */
export function match(text: string, wanted: string): number {
  const [low, letters] = [text.toLowerCase(), wanted.trim().toLowerCase()]
  if (letters === '') return 1
  const whole = low.indexOf(letters)
  if (whole >= 0) return 1000 - whole - text.length / 100
  let at = -1
  let score = 0
  for (const letter of letters) {
    const next = low.indexOf(letter, at + 1)
    if (next < 0) return 0
    if (next === at + 1) score += 3
    else if (/[^a-z0-9]/.test(low[next - 1])) score += 2
    else score += 0.1
    at = next
  }
  return score
}
