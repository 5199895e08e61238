// Metadata as lines of text: `key=value`.

export const formatMetadata = (metadata: Record<string, string>) =>
  Object.entries(metadata)
    .map((pair) => pair.join('='))
    .join('\n')

/** Returns `undefined` if a line has no key. */
export function parseMetadata(text: string): Record<string, string> | undefined {
  const metadata: Record<string, string> = {}
  for (const line of text
    .split('\n')
    .map((line) => line.trim())
    .filter(Boolean)) {
    const at = line.indexOf('=')
    if (at < 1) return undefined
    metadata[line.slice(0, at).trim()] = line.slice(at + 1).trim()
  }
  return metadata
}
