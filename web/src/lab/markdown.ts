// The Markdown that the manual's protocol pages use. Links and emphasis become plain text; `code` keeps its quotes.

export type Block =
  | { kind: 'heading' | 'paragraph' | 'code'; text: string }
  | { kind: 'list'; items: string[] }
  | { kind: 'table'; rows: string[][] }

const BULLET = /^(?:-|\d+\.) /m

const plain = (text: string) =>
  text
    .replace(/\[([^\]]+)\]\([^)]+\)/g, '$1')
    .replace(/(\*\*?)([^*]+)\1/g, '$2')
    .replace(/\s+/g, ' ')
    .trim()

function blockOf(text: string): Block {
  if (text.startsWith('#')) return { kind: 'heading', text: plain(text.replace(/^#+/, '')) }
  if (text.search(BULLET) === 0) return { kind: 'list', items: text.split(BULLET).slice(1).map(plain) }
  if (text.startsWith('|'))
    return {
      kind: 'table',
      rows: text
        .split('\n')
        .toSpliced(1, 1)
        .map((row) => row.split('|').slice(1, -1).map(plain)),
    }
  return { kind: 'paragraph', text: plain(text) }
}

export function blocksOf(page: string): Block[] {
  return page.split(/^```.*$/m).flatMap((part, at): Block[] => {
    const isCode = at % 2 === 1
    return isCode
      ? [{ kind: 'code', text: part.slice(1, -1) }]
      : part
          .trim()
          .split(/\n{2,}/)
          .filter((text) => text && !text.startsWith('<!--'))
          .map(blockOf)
  })
}
