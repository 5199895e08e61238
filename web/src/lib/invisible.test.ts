import { expect, test } from 'vitest'
import { showInvisible } from './invisible'

test('a reviewer sees hidden line breaks and changes of direction', () => {
  expect(showInvisible('# off\radmin=true\u202e')).toBe('# off<U+000D>admin=true<U+202E>')
  expect(showInvisible('a:\r\n\tb: 配置\n')).toBe('a:\r\n\tb: 配置\n')
})
