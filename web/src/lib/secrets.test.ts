import { expect, test } from 'vitest'
import { maskLines, maskValue } from './secrets'

const shown = (text: string) =>
  maskLines(text.split('\n'))
    .map(({ open }) => open)
    .join('\n')

test.each([
  'db:\n  Password: hunter2',
  'db.password hunter2',
  'tokens[0]=hunter2',
  '{"user":"a","apiKey":"hunter2"}',
  '<password>\n  hunter2\n</password>',
  '<property name="password" value="hunter2"/>',
  'url: jdbc:mysql://db/shop?user=a&password=hunter2',
  'url: redis://:hunter2@cache',
  'private-key: |\n  first\n\n  hunter2',
  'secrets:\n# old\n- first\n- hunter2',
  '- name: DB_PASSWORD\n  value: hunter2',
  'secret=first\\\r\nhunter2',
  'secret = """\nfirst\nhunter2"""',
  '# password: hunter2',
])('the secret in %j is masked, and the next key is not', (text) => {
  const open = shown(`${text}\nport: 80`)
  expect(open).not.toContain('hunter2')
  expect(open).toContain('port: 80')
})

test('a value is masked by its key or by its own text', () => {
  expect(maskValue('db.password', 'a')).toEqual({ open: '', secret: 'a' })
  expect(maskValue('db.url', 'x?pwd=a')).toEqual({ open: 'x?pwd=', secret: 'a' })
  expect(maskValue('db.url', 'http://db:80/a@b').secret).toBe('')
})
