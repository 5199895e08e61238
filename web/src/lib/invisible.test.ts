import { expect, test } from 'vitest'
import { nameOfInvisible, splitAtInvisible } from './invisible'

const show = (text: string) =>
  splitAtInvisible(text)
    .map((part, at) => (at % 2 ? `<${nameOfInvisible(part)}>` : part))
    .join('')

test('hidden line breaks, directions and spaces are named', () => {
  expect(show('# off\radmin=true\u202e')).toBe('# off<CR>admin=true<U+202E>')
  expect(show('a\u00a0\u3164\u{e0041}')).toBe('a<U+00A0><U+3164><U+E0041>')
  expect(show('a:\n\tb: 配置\n')).toBe('a:\n\tb: 配置\n')
})
